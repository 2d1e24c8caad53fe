package manual

import (
	"context"
	"errors"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
)

// RejectInvalid makes an invalid value (SQL states 22...) or a violated constraint (23...) permanent.
func RejectInvalid(next handler.Func) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		err := next(ctx, tx, msg)
		var failed interface{ SQLState() string }
		if errors.As(err, &failed) && (strings.HasPrefix(failed.SQLState(), "22") || strings.HasPrefix(failed.SQLState(), "23")) {
			return handler.Permanent(err)
		}
		return err
	}
}

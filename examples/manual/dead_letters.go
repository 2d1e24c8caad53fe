package manual

import (
	"context"
	"fmt"
	"io"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dlq"
)

// PrintLetters prints the newest 100 open dead letters of a consumer.
func PrintLetters(ctx context.Context, w io.Writer, pool *pgxpool.Pool, consumer string) error {
	var store dlq.Store // of the default schema
	letters, err := store.List(ctx, pool, dlq.Filter{Consumer: consumer, State: dlq.Open})
	if err != nil {
		return err
	}
	for _, letter := range letters {
		if _, err := fmt.Fprintf(w, "%d %q %s\n", letter.ID, letter.Message.ID, letter.Reason); err != nil {
			return err
		}
	}
	return nil
}

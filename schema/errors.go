package schema

import (
	"errors"
	"fmt"

	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

var (
	// ErrOutdated is returned by [Check] when the tables are missing or older
	// than this binary needs. Migrate up.
	ErrOutdated = errors.New("the schema is older than this program")

	// ErrTooNew is returned by [Check] when an applied migration is
	// incompatible with this binary. Deploy a newer binary.
	ErrTooNew = errors.New("the schema is too new for this program")

	// ErrForbidden is returned when the database role lacks a privilege, or row
	// security hides one of Semel's tables from it.
	ErrForbidden = errors.New("the database role lacks a privilege")
)

// explain wraps err with the operation. A permission error also gets
// [ErrForbidden] and the remedy.
func explain(doing string, err error, remedy string) error {
	if sqlstate.Is(err, sqlstate.Forbidden) {
		return fmt.Errorf("%s: %w: %w: %s", doing, ErrForbidden, err, remedy)
	}
	return fmt.Errorf("%s: %w", doing, err)
}

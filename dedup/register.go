package dedup

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// ErrBadConsumer is returned for a consumer name that is empty, only white
// space, over 255 bytes, with a NUL byte, or not UTF-8.
var ErrBadConsumer = errors.New("unusable consumer name")

// ErrConsumerCollision is returned by [Register] when another name has the same
// [ConsumerID]. Choose another name, or the two consumers would treat each
// other's messages as duplicates.
var ErrConsumerCollision = errors.New("consumer name hashes to the same id as another consumer")

// maxRegisterTries limits retries after conflicts with concurrent
// registrations.
const maxRegisterTries = 20

// DB runs the statements of the [Store] methods that write. Pass a
// *pgxpool.Pool, a *pgx.Conn or a pgx.Tx. Do not pass a transaction to
// [Store.Purge].
type DB interface {
	Exec(ctx context.Context, sql string, arguments ...any) (pgconn.CommandTag, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// Querier runs the statements of the [Store] methods that only read. Pass a *pgxpool.Pool,
// a *pgx.Conn or a pgx.Tx.
type Querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// CheckConsumer returns an error wrapping [ErrBadConsumer] unless name is a
// valid consumer name.
func CheckConsumer(name string) error {
	switch {
	case strings.TrimSpace(name) == "":
		return fmt.Errorf("%w: it is empty", ErrBadConsumer)
	case len(name) > 255:
		return fmt.Errorf("%w: it has %d bytes, at most 255 are allowed", ErrBadConsumer, len(name))
	case strings.IndexByte(name, 0) >= 0 || !utf8.ValidString(name):
		return fmt.Errorf("%w: it must be UTF-8 without NUL bytes", ErrBadConsumer)
	}
	return nil
}

// Register is [Store.Register] in the default schema.
func Register(ctx context.Context, db DB, consumer string) error {
	return Store{}.Register(ctx, db, consumer)
}

// Register records a consumer's name for operators and checks. It returns
// [ErrConsumerCollision] if another name has the same [ConsumerID]. Registering
// again does nothing. It is safe for concurrent use.
func (s Store) Register(ctx context.Context, db DB, consumer string) error {
	if err := CheckConsumer(consumer); err != nil {
		return fmt.Errorf("register consumer %.64q: %w", consumer, err)
	}
	id := ConsumerID(consumer)
	name, err := s.consumerName(ctx, db, id)
	// Above READ COMMITTED, a concurrent registration makes the INSERT fail. The
	// row exists in that case.
	for tries := 0; errors.Is(err, pgx.ErrNoRows) && tries < maxRegisterTries; tries++ {
		_, err = db.Exec(ctx, s.queries().sql("register"), id, consumer)
		if err == nil || isSerialization(err) {
			name, err = s.consumerName(ctx, db, id)
		}
	}
	switch {
	case err != nil:
		return fmt.Errorf("register consumer %q: %w", consumer, err)
	case name != consumer:
		return fmt.Errorf("register consumer %q: %w: %q has id %d; choose another name", consumer, ErrConsumerCollision, name, id)
	}
	return nil
}

func (s Store) consumerName(ctx context.Context, db DB, id int32) (name string, err error) {
	err = db.QueryRow(ctx, s.queries().sql("consumer_name"), id).Scan(&name)
	return name, err
}

func isSerialization(err error) bool {
	return sqlstate.Is(err, sqlstate.Serialization)
}

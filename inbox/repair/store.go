package repair

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// Store changes the data of one schema. The zero value uses [schema.Default]. It is safe for concurrent use.
type Store struct {
	schema string
	codec  handler.Codec
}

// DB begins the transactions of a [Store]. Pass a *pgxpool.Pool or a *pgx.Conn.
type DB interface {
	BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error)
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// NewStore returns the store of the named schema. An empty name means the default schema.
func NewStore(schemaName string) Store { return Store{schema: schemaName} }

// WithCodec returns a copy of the store with which [Store.Erase] decodes all encoded columns. So
// the codec should have every encryption key that the consumers, outbox writers, call ledgers and
// idempotent APIs use. Replay and Discard need no codec.
func (s Store) WithCodec(codec handler.Codec) Store {
	s.codec = codec
	return s
}

// Replay queues the message of a dead letter for any process of its consumer, as semel dlq replay does. A message
// that blocks its key keeps its place, and any other goes to the end of its key. If the message is queued
// already, Replay does nothing. The audit records by as the operator's name.
//
// Unlike the command, Replay shows no warning. If an operator has resolved a call of the message as not done,
// or has allowed its retry, the message sends that request again.
//
// The error wraps inbox.ErrNoDeadLetter or inbox.ErrRedacted if the dead letter cannot be replayed.
func (s Store) Replay(ctx context.Context, db DB, id int64, by string) error {
	return inboxstore.New(s.schema).Replay(ctx, db, id, by)
}

// Discard records that the message of a dead letter will not be handled, and unblocks its key, as semel dlq discard
// does. The audit records by as the operator's name.
//
// The error wraps inbox.ErrNoDeadLetter if a replay or another decision came first.
func (s Store) Discard(ctx context.Context, db DB, id int64, by string) error {
	return inboxstore.New(s.schema).Discard(ctx, db, id, by)
}

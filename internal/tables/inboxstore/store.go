// Package inboxstore lets an operator inspect and change the stored messages of all consumers in one schema,
// and decide on their dead letters. It needs no handler.
package inboxstore

import (
	"context"
	"embed"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/blockedkeys"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/tables/deadletters"
)

//go:embed queries
var queries embed.FS

// Errors of a decision on a dead letter. Package inbox exports and describes them.
var (
	ErrNoDeadLetter = errors.New("no such dead letter to replay")
	ErrRedacted     = errors.New("the payload of the dead letter was deleted")
)

// Store is the inbox of one schema. It is safe for concurrent use.
type Store struct {
	sql       sqlfiles.Set
	letters   dlq.Store           // reads dead letters
	decisions deadletters.Store   // replays and discards them
	pauses    consumerpause.Store // an operator's pauses
	blocked   blockedkeys.Finder  // the keys whose first message holds up others

	// codec decodes the loaded payloads. Without one they are returned as they are stored.
	codec handler.Codec
}

// New returns the store of the named schema. An empty name means the default schema.
func New(schemaName string) Store {
	return Store{
		sql:       sqlfiles.Load(queries, schemaName),
		letters:   dlq.NewStore(schemaName),
		decisions: deadletters.NewStore(schemaName),
		pauses:    consumerpause.NewStore(schemaName),
		blocked:   blockedkeys.NewFinder(schemaName),
	}
}

// WithCodec returns a copy of the store that decodes the payloads it loads. Decisions
// such as Replay need no codec.
func (s Store) WithCodec(codec handler.Codec) Store {
	s.codec = codec
	return s
}

// Querier runs the statements of a [Store]. Pass a *pgxpool.Pool, a *pgx.Conn or a pgx.Tx.
type Querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// DB begins the transactions of an operator's decisions. Pass a *pgxpool.Pool or a *pgx.Conn.
type DB interface {
	BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error)
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

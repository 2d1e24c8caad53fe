package dlqjobs

import (
	"context"
	"embed"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/deadletters"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

//go:embed queries
var queries embed.FS

// Store holds the jobs and edits of one schema. An edit is an operator's correction of a dead letter's
// payload. It is safe for concurrent use.
type Store struct {
	sql       sqlfiles.Set
	decisions deadletters.Store
	letters   dlqstore.Store
	audit     audit.Store

	// codec encodes the payloads of edits. Without one they are stored as they are.
	codec handler.Codec
}

// New returns the store of the named schema. An empty name means the default schema.
func New(schemaName string) Store {
	return Store{
		sql:       sqlfiles.Load(queries, schemaName),
		decisions: deadletters.NewStore(schemaName),
		letters:   dlqstore.New(schemaName),
		audit:     audit.NewStore(schemaName),
	}
}

// WithCodec returns a copy of the store that encodes and decodes the payloads of edits. Jobs need no codec.
func (s Store) WithCodec(codec handler.Codec) Store {
	s.codec = codec
	return s
}

// inTx runs f in a transaction. It is READ COMMITTED, so that after a wait for a lock, f sees the commit of
// the lock's holder.
func inTx(ctx context.Context, db inboxstore.DB, f func(pgx.Tx) error) error {
	return pgx.BeginTxFunc(ctx, db, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, f)
}

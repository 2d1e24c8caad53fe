package repair

import (
	"cmp"
	"context"
	"embed"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/internal/deadletters"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/schema"
)

//go:embed queries
var queries embed.FS

// Store holds the jobs and edits of one schema. An edit is an operator's correction of a dead letter's
// payload. The zero value uses [schema.Default]. It is safe for concurrent use.
type Store struct {
	// t is nil in the zero value. The method tables then returns those of the default schema.
	t *tables

	// codec encodes the payloads of edits. Without one they are stored as they are.
	codec handler.Codec
}

// tables has the statements of one schema.
type tables struct {
	schema    string
	sql       sqlfiles.Set
	decisions deadletters.Store
	letters   dlqstore.Store
	audit     audit.Store
}

var defaultTables = NewStore(schema.Default).t

// NewStore returns the store of the named schema. An empty name means the default schema.
func NewStore(schemaName string) Store {
	return Store{t: &tables{
		schema:    cmp.Or(schemaName, schema.Default),
		sql:       sqlfiles.Load(queries, schemaName),
		decisions: deadletters.NewStore(schemaName),
		letters:   dlqstore.New(schemaName),
		audit:     audit.NewStore(schemaName),
	}}
}

// WithCodec returns a copy of the store that encodes and decodes the payloads of
// edits. [Store.Erase] also decodes all other encoded columns with this codec. So the codec should
// have every encryption key that the consumers, outbox writers, ledgers of calls and idempotent APIs
// use. Jobs need no codec.
func (s Store) WithCodec(codec handler.Codec) Store {
	s.codec = codec
	return s
}

func (s Store) tables() *tables { return cmp.Or(s.t, defaultTables) }

func (s Store) sql(name string) string { return s.tables().sql(name) }

// inTx runs f in a transaction. It is READ COMMITTED, so that after a wait for a lock, f sees the commit of
// the lock's holder.
func inTx(ctx context.Context, db inbox.DB, f func(pgx.Tx) error) error {
	return pgx.BeginTxFunc(ctx, db, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, f)
}

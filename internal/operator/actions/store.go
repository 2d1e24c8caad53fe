package actions

import (
	"context"
	"embed"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/buckets"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/tables/destinations"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// ErrUnchanged is returned by an action that does not apply to the current state of its object,
// for example because another operator was faster. The action has changed and recorded nothing.
var ErrUnchanged = errors.New("the action does not apply to the current state")

//go:embed queries
var queries embed.FS

// Store applies actions to the tables of one schema. The parameter by of its methods names the
// operator. It is safe for concurrent use.
type Store struct {
	sql       sqlfiles.Set
	letters   dlqstore.Store
	inbox     inboxstore.Store
	jobs      dlqjobs.Store
	calls     callstore.Store
	outbox    outboxstore.Store
	losses    lostcommits.Store
	ranges    buckets.Store
	decisions audit.Store

	destinations destinations.Store
}

// NewStore returns the store of a schema. An empty name means the default schema.
func NewStore(schemaName string) Store {
	return Store{
		sql:       sqlfiles.Load(queries, schemaName),
		letters:   dlqstore.New(schemaName),
		inbox:     inboxstore.New(schemaName),
		jobs:      dlqjobs.New(schemaName),
		calls:     callstore.New(schemaName),
		outbox:    outboxstore.New(schemaName),
		losses:    lostcommits.NewStore(schemaName),
		ranges:    buckets.NewStore(schemaName),
		decisions: audit.NewStore(schemaName),

		destinations: destinations.NewStore(schemaName),
	}
}

// WithCodec returns a copy of the store that encodes the results which operators give to calls.
func (s Store) WithCodec(codec handler.Codec) Store {
	s.calls = s.calls.WithCodec(codec)
	return s
}

// decide runs change, and commits it together with d, its row in the audit. The change may fill in fields of
// d from the rows that it has locked. If it reports that it does not apply, decide rolls back and returns
// [ErrUnchanged].
func (s Store) decide(ctx context.Context, db inboxstore.DB, d *audit.Decision, change func(pgx.Tx) (applies bool, err error)) error {
	return pgx.BeginTxFunc(ctx, db, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
		applies, err := change(tx)
		switch {
		case err != nil:
			return err
		case !applies:
			return ErrUnchanged
		}
		return s.decisions.Record(ctx, tx, *d)
	})
}

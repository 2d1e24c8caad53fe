package relaymodel_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/outbox"
)

// transaction is an open transaction of the application.
type transaction struct {
	t       *testing.T
	checker *checker
	tx      pgx.Tx

	events     []*event // events has the writes that a commit would keep.
	savepoints []int    // savepoints has the length of events at each savepoint.
}

func (w *world) begin() *transaction {
	tx, err := w.pool.Begin(w.t.Context())
	require.NoError(w.t, err)
	w.t.Cleanup(func() { _ = tx.Rollback(context.Background()) }) // A failed history leaves it open.
	return &transaction{t: w.t, checker: w.checker, tx: tx}
}

func (x *transaction) write(aggregates []aggregate) {
	var written []outbox.Event
	for _, a := range aggregates {
		e := x.checker.newEvent(a)
		x.events = append(x.events, e)
		written = append(written, outbox.Event{ID: e.id, AggregateType: a.kind, AggregateID: a.id, Type: "Changed", Payload: []byte(e.name)})
	}
	// The default writer would also wake the relays of the other seeds in this process.
	writer := outbox.Writer{}.AfterCommit(func() {})
	require.NoError(x.t, writer.Write(x.t.Context(), x.tx, written...))
}

// commit tells the checker first, because a relay can publish the events before Commit returns.
func (x *transaction) commit() {
	x.checker.noteCommit(x.events)
	require.NoError(x.t, x.tx.Commit(x.t.Context()))
}

func (x *transaction) rollBack() { require.NoError(x.t, x.tx.Rollback(x.t.Context())) }

func (x *transaction) setSavepoint() {
	x.exec("SAVEPOINT innermost")
	x.savepoints = append(x.savepoints, len(x.events))
}

func (x *transaction) releaseSavepoint() {
	x.exec("RELEASE SAVEPOINT innermost")
	x.savepoints = x.savepoints[:len(x.savepoints)-1]
}

func (x *transaction) rollBackSavepoint() {
	x.exec("ROLLBACK TO SAVEPOINT innermost")
	x.events = x.events[:x.savepoints[len(x.savepoints)-1]]
	x.releaseSavepoint()
}

func (x *transaction) exec(sql string) {
	_, err := x.tx.Exec(x.t.Context(), sql)
	require.NoError(x.t, err)
}

package attempt

import (
	"context"
	"crypto/rand"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/dedupstore"
)

// Probe is the outage check: it tests whether the database accepts this consumer's writes, and returns
// the server that has answered.
//
// It claims a random id, tests the engine's other tables and commits. A savepoint undoes the claim,
// because the role may lack the right to delete it. The COMMIT still waits for the disk. If a
// synchronous standby is unavailable, the probe fails.
func (r *Runner) Probe(ctx context.Context) (durable.Server, error) {
	ctx, cancel := r.timed(ctx)
	defer cancel()
	var server durable.Server
	if err := r.probePrimary(ctx, &server); err != nil {
		return server, err
	}
	return server, r.barrier.Wait(ctx, server)
}

// probePrimary runs the probe's statements, and sets server.
func (r *Runner) probePrimary(ctx context.Context, server *durable.Server) error {
	var id dedup.ID
	_, _ = rand.Read(id[:]) // never fails
	b := &pgx.Batch{}
	b.BeginTx(readCommitted)
	r.rows.QueueServer(b, server)
	b.Queue("savepoint probe")

	// This is a first claim, which takes over no existing row. The id is new, so the claim must
	// insert a row. If it does not, a trigger, rule or policy drops the rows of processed_messages.
	entry := dedup.Entry{ConsumerID: r.consumer, MessageID: id, Outcome: handler.Processed}
	r.claims.QueueClaim(b, entry, dedupstore.Form{}, r.limits).Exec(func(tag pgconn.CommandTag) error {
		if tag.RowsAffected() == 0 {
			return dedup.ErrNoRecord
		}
		return nil
	})
	b.Queue(r.sql("probe"))
	b.Queue("set constraints all immediate") // deferred triggers must run before the claim is undone
	b.Queue("rollback to savepoint probe")
	b.Queue("commit")

	conn, err := r.cfg.Pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer conn.Release()
	if err := conn.Conn().SendBatch(ctx, b).Close(); err != nil {
		closeIfMisconfigured(ctx, conn, err)
		return err
	}
	// If the table of dead letters is missing, only the messages that need a letter wait, so the probe
	// succeeds. If it is locked, those messages would also block their workers, so the probe fails.
	if _, err := conn.Exec(ctx, r.sql("probe_letters")); !sqlstate.IsMisinstalled(err) {
		return err
	}
	return nil
}

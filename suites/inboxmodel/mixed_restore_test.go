package inboxmodel_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/testkit/services"
)

// lastChecksLimit is the time after which a process that shuts down may give up its last checks.
const lastChecksLimit = 2 * time.Second

// Restores around a pause as fixed histories, and a gap that only AutoRecover can close.
func TestMixed_Restore(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	d := &drawer{}
	sendTwo := func() step { return step{Do: send, Messages: []sent{d.plainMessage("a"), d.plainMessage("a")}} }
	tests := map[string]history{
		"StoredInAPause": {features{byStore}, []step{sendTwo(), {Do: settle}, {Do: pause}, {Do: backUp}, sendTwo(), {Do: restoreAndDeploy, For: stallTimeout}}},
		"BeforeAPause":   {nil, []step{{Do: backUp}, {Do: pause}, {Do: restoreAndDeploy}, sendTwo()}},
		"AutoRecover":    {features{autoRecover, strict}, []step{{Do: backUp}, sendTwo(), {Do: settle}, {Do: restore}, sendTwo()}},
	}
	for name, h := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			require.Zero(t, newTheatre(t, 1).play(h))
		})
	}
}

// backup is one consistent state of the tables.
type backup struct {
	tables map[string]*bytes.Buffer
	at     time.Time

	// sent counts the messages that were sent before it.
	sent int
}

// backUp copies the tables beside the running service.
func (w *world) backUp(ctx context.Context) error {
	if err := dedup.NewStore(w.Schema).Register(ctx, w.pool, w.consumerName()); err != nil { // so that the operator can always decide
		return err
	}
	w.backup = &backup{tables: map[string]*bytes.Buffer{}, sent: len(w.originals)}
	return pgx.BeginTxFunc(ctx, w.pool, pgx.TxOptions{IsoLevel: pgx.RepeatableRead}, func(tx pgx.Tx) error {
		rows, _ := tx.Query(ctx, `SELECT tablename::text FROM pg_tables WHERE schemaname = $1 AND tablename !~ '^(activity|relay|schema)'`, w.Schema)
		names, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil {
			return err
		}
		w.backup.at = time.Now()
		for _, name := range names {
			w.backup.tables[name] = &bytes.Buffer{}
			if _, err := tx.Conn().PgConn().CopyTo(ctx, w.backup.tables[name], `COPY `+name+` TO STDOUT`); err != nil {
				return err
			}
		}
		return nil
	})
}

// rewriteRecords looks like a failover to the processes, but loses nothing.
func (w *world) rewriteRecords(ctx context.Context) error {
	return w.whileCutOff(ctx, func() error {
		_, err := w.pool.Exec(ctx, `VACUUM FULL processed_messages`)
		return err
	})
}

// restore takes the database back to the backup. It checks the reaction of the processes, and
// then follows the manual. A history has at most one restore.
func (w *world) restore(ctx context.Context, s step) error {
	if w.backup == nil {
		return nil
	}
	for began := time.Now(); time.Since(began) < s.For && !w.isAcknowledged(ctx); {
		time.Sleep(tick)
	}
	if err := errors.Join(w.awaitKnownPause(), w.checkFalseLoss(ctx)); err != nil {
		return err
	}
	sampled := w.seen.sampledSince(w.backup.sent)
	if err := w.whileCutOff(ctx, func() error { return w.loadBackup(ctx) }); err != nil {
		return err
	}
	if s.Do == restoreAndDeploy {
		if err := w.checkShutdown(ctx, sampled); err != nil {
			return err
		}
		return w.followManual(ctx)
	}
	err := w.checkReaction(ctx, sampled)
	for began := time.Now(); err != nil && time.Since(began) < stallTimeout; time.Sleep(tick) {
		err = w.checkReaction(ctx, sampled)
	}
	if err != nil {
		return err
	}
	return w.followManual(ctx)
}

// whileCutOff runs f while the service has no session. No other fault outlasts it.
func (w *world) whileCutOff(ctx context.Context, f func() error) error {
	w.outages.Wait()
	w.seen.disturb()
	for _, c := range w.consumers {
		c.link.block()
	}
	_, err := w.pool.Exec(ctx, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = $1`, w.serviceName())
	if err == nil {
		err = f()
	}
	for _, c := range w.consumers {
		c.disarm()
		c.link.unblock()
		for c.link.isBlocked() && !c.crashed.Load() {
			time.Sleep(tick)
		}
	}
	return err
}

// loadBackup fires no trigger. As in a real restore, the table of records gets a new file.
func (w *world) loadBackup(ctx context.Context) error {
	w.restoredAt = time.Now()
	names := slices.Sorted(maps.Keys(w.backup.tables))
	return pgx.BeginFunc(ctx, w.pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, fmt.Sprintf(`SET LOCAL session_replication_role = replica; LOCK %s; TRUNCATE processed_messages; DELETE FROM %s`,
			strings.Join(names, ", "), strings.Join(names, "; DELETE FROM ")))
		if err != nil {
			return err
		}
		for name, rows := range w.backup.tables {
			if _, err := tx.Conn().PgConn().CopyFrom(ctx, rows, `COPY `+name+` FROM STDIN`); err != nil {
				return err
			}
		}
		return nil
	})
}

// checkShutdown stops all processes at once, which leaves them only their last checks.
func (w *world) checkShutdown(ctx context.Context, sampled map[*life]string) error {
	began := time.Now()
	for _, c := range w.consumers {
		c.cancel()
	}
	if err := w.stopService(); err != nil || time.Since(began) >= lastChecksLimit {
		return err
	}
	return w.checkReaction(ctx, sampled)
}

// checkReaction requires the pause and the report of a loss from each process that has not crashed.
func (w *world) checkReaction(ctx context.Context, sampled map[*life]string) error {
	state, err := consumerpause.NewStore(w.Schema).Load(ctx, w.pool, w.consumerName())
	if err != nil {
		return err
	}
	losses, err := w.losses(ctx)
	if err != nil {
		return err
	}
	isReported := slices.ContainsFunc(losses, func(l lostcommits.Loss) bool {
		return l.Since.Before(w.backup.at) && l.Until.After(w.restoredAt)
	})
	for _, c := range w.consumers {
		switch name := sampled[c.life]; {
		case c.crashed.Load():
		case w.paused && !state.Paused():
			return &broken{verdict{pauseLost, "The last warnings:\n" + w.seen.lastWarnings()}}
		case name != "" && w.topic == nil && !isReported:
			return &broken{verdict{silentLoss, fmt.Sprintf("%s is gone. Reported: %+v. The last warnings:\n%s", name, losses, w.seen.lastWarnings())}}
		}
	}
	return nil
}

// followManual repeats the operator's last pause or resume, and has the messages sent again.
// With AutoRecover nothing is sent again, and all messages must keep their order.
func (w *world) followManual(ctx context.Context) (err error) {
	if store := inboxstore.New(w.Schema); w.paused {
		_, err = store.Pause(ctx, w.pool, w.consumerName(), operator, "")
	} else {
		_, err = store.Resume(ctx, w.pool, w.consumerName(), operator)
	}
	if w.topic == nil {
		w.sendAgain(ctx, step{Do: resend, All: true})
		for _, r := range w.originals {
			w.seen.update(r.Name, func(m *fate) { m.displaced = true })
		}
	}
	return errors.Join(err, w.replaceCrashed())
}

// checkFalseLoss allows no report of a loss before a restore.
func (w *world) checkFalseLoss(ctx context.Context) error {
	losses, err := w.losses(ctx)
	if len(losses) > 0 && w.restoredAt.IsZero() {
		return &broken{verdict{falseLoss, fmt.Sprintf("%+v", losses)}}
	}
	return err
}

func (w *world) losses(ctx context.Context) ([]lostcommits.Loss, error) {
	return lostcommits.NewStore(w.Schema).List(ctx, w.pool, lostcommits.Filter{Closed: true})
}

// sampledSince names, for each process, an acknowledged message whose loss it must notice. It skips
// the first n messages. StoreTx, a duplicate and a commit in doubt leave no proof.
func (o *observations) sampledSince(n int) map[*life]string {
	o.mu.Lock()
	defer o.mu.Unlock()
	names := map[*life]string{}
	for _, m := range o.fates[n:] {
		if len(m.handovers) != 1 || m.failures > 0 {
			continue
		}
		h := m.handovers[0]
		if h.until != never && h.way != byStoreTx && !slices.ContainsFunc(o.disturbances, period{h.at, h.until}.overlaps) {
			names[h.to] = m.Name
		}
	}
	return names
}

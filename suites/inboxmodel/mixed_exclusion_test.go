package inboxmodel_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// writerColumns ends each table of effects. Its defaults note which transaction wrote an effect, and which
// others had committed by then. Above READ COMMITTED the snapshot is older than that, so it stays NULL.
const writerColumns = `
	writer xid8 NOT NULL DEFAULT pg_current_xact_id(),
	saw pg_snapshot DEFAULT CASE current_setting('transaction_isolation') WHEN 'read committed' THEN pg_current_snapshot() END`

// findOverlap returns two effects of one key that were written while the other's transaction was open.
// $1 and $2 are the names and keys of the messages.
const findOverlap = `
	WITH effects AS (
		SELECT name, key, writer, saw FROM took JOIN unnest($1::text[], $2::text[]) AS sent (name, key) USING (name) WHERE moment <> $3
		UNION ALL
		SELECT name, key, writer, saw FROM fired
	)
	SELECT format('%s and %s, of key %s', a.name, b.name, a.key)
	FROM effects AS a
	JOIN effects AS b ON b.key = a.key AND b.writer > a.writer
	WHERE a.key <> '' AND NOT pg_visible_in_snapshot(a.writer, b.saw) AND NOT pg_visible_in_snapshot(b.writer, a.saw)
	LIMIT 1`

// Two processes take stored messages, replays and timers of one key, and their handlers are slow. They must
// still run one after another.
func TestMixed_Exclusion(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	d := &drawer{}
	burst := make([]sent, 30)
	for i := range burst {
		burst[i] = d.plainMessage("a")
		burst[i].Takes, burst[i].SetsTimer, burst[i].NamesTimer = 50*time.Millisecond, true, true
	}
	burst[0].Failures = mixedAttempts

	v := newTheatre(t, 1).play(history{features{byStore, twoProcesses, smallWindows}, []step{
		{Do: send, Messages: burst[:1]},
		{Do: settle},
		{Do: send, Messages: burst[1:]},
		{Do: replayHere, After: 10, All: true},
	}})

	require.Zero(t, v, "PROMISE BROKEN")
}

// checkExclusion requires that no two handlers of one key have run at the same time.
func (w *world) checkExclusion(ctx context.Context) error {
	var names, keys []string
	w.seen.mu.Lock()
	for _, m := range w.seen.fates {
		names, keys = append(names, m.Name), append(keys, m.Key)
	}
	w.seen.mu.Unlock()
	v := verdict{Broken: overlapped}
	err := w.pool.QueryRow(ctx, findOverlap, names, keys, importedMoment).Scan(&v.Detail)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	}
	if err != nil {
		return err
	}
	return &broken{v}
}

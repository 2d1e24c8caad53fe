package relaymodel_test

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/testkit"
)

// world plays one history. Only the test's goroutine uses it.
type world struct {
	t        *testing.T
	settings settings
	pool     *pgxpool.Pool
	checker  *checker
	broker   *broker
	relays   []*process
	writers  map[int]*transaction // writers has the open transactions.

	// stopMistyped stops the mistyped relay, if one is running.
	stopMistyped func()
}

func newWorld(t *testing.T, url string, s settings) *world {
	pool, err := pgxpool.New(t.Context(), url+"&pool_max_conns=8")
	require.NoError(t, err)
	t.Cleanup(pool.Close)

	w := &world{t: t, settings: s, pool: pool, checker: newChecker(s.Ordered), writers: map[int]*transaction{}, stopMistyped: func() {}}
	w.broker = &broker{settings: s, checker: w.checker}
	if s.RabbitMQ {
		w.broker.rabbitMQ = newRabbitMQ(t, w.checker)
	}
	log := &testkit.Log{}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log of the relays:\n%s", log)
		}
	})
	if s.Mistyped {
		w.startMistyped(url, log.Logger(slog.LevelInfo))
	}
	for i := range s.Relays {
		name := fmt.Sprint("relay", i)
		logger := log.Logger(slog.LevelInfo).With(slog.String("process", name))
		w.relays = append(w.relays, startProcess(t, url, relayConfig(name, s, logger), w.broker))
	}
	return w
}

func (w *world) play(steps []step) {
	w.awaitLog()
	for _, s := range steps {
		w.take(s)
		require.NoError(w.t, w.checker.verdict())
		time.Sleep(s.pause)
	}
	var fromLog, leasesLost int64
	for _, p := range w.relays {
		p.stop()
		stats := p.relay.Stats()
		fromLog += stats.FromLog
		leasesLost += stats.LeasesLost
	}
	require.Empty(w.t, w.checkTable(), "a history must end without a backlog")
	w.t.Logf("RELAY %s from_log=%d leases_lost=%d", w.checker.summary(), fromLog, leasesLost)
}

func (w *world) take(s step) {
	switch s.do {
	case writeAndCommit:
		tx := w.begin()
		tx.write(s.aggregates)
		tx.commit()
		w.wakePollingRelays()
	case begin:
		w.writers[s.writer] = w.begin()
	case write:
		w.writers[s.writer].write(s.aggregates)
	case commit:
		w.writers[s.writer].commit()
		delete(w.writers, s.writer)
	case rollBack:
		w.writers[s.writer].rollBack()
		delete(w.writers, s.writer)
	case setSavepoint:
		w.writers[s.writer].setSavepoint()
	case releaseSavepoint:
		w.writers[s.writer].releaseSavepoint()
	case rollBackSavepoint:
		w.writers[s.writer].rollBackSavepoint()
	case scriptResults:
		w.broker.script(s.results)
	case takeLease:
		w.takeLease(s.lease)
	case returnLeases:
		w.returnLeases()
	case freeze:
		w.relays[s.relay].freeze()
	case thaw:
		w.awaitTakeover(w.relays[s.relay])
		w.relays[s.relay].thaw()
	case restart:
		w.relays[s.relay].stop()
		w.relays[s.relay].start()
	case checkTable:
		w.checkTable()
	case settle:
		w.stopMistyped()
		testkit.AwaitCount(w.t, "unpublished events", 0, w.tendBacklog)
		w.awaitLog()
	default:
		w.t.Fatalf("unknown action %d", s.do)
	}
}

func (w *world) wakePollingRelays() {
	if w.settings.Replication {
		return
	}
	for _, p := range w.relays {
		p.relay.Wake()
	}
}

// awaitLog waits until the relays follow the log, so that a slow machine tests that engine too.
// An open writer can keep them from joining it.
func (w *world) awaitLog() {
	if !w.settings.Replication || len(w.writers) > 0 {
		return
	}
	for _, p := range w.relays {
		testkit.Await(w.t, "a relay that follows the log", func() bool { return p.relay.Stats().FollowsLog })
	}
}

// tendBacklog retries the quarantined events, as an operator would. It counts the unpublished
// events outside the stranger's leases.
func (w *world) tendBacklog() (left int) {
	for _, r := range w.checkTable() {
		if r.Quarantined {
			_, err := outboxstore.New("").Retry(w.t.Context(), w.pool, r.ID)
			require.NoError(w.t, err)
		}
		if !r.Withheld {
			left++
		}
	}
	return left
}

// row is an event that the table has as unpublished.
type row struct {
	ID          string
	Quarantined bool
	Withheld    bool // Withheld is set until the stranger returns the event's lease.
}

// checkTable shows the unpublished events to the checker, and returns them.
func (w *world) checkTable() []row {
	rows, err := w.pool.Query(w.t.Context(), `
		SELECT o.id::text, o.quarantined_at IS NOT NULL, l.owner IS NOT DISTINCT FROM $1
		FROM semel.outbox AS o
		JOIN semel.relay_leases AS l ON l.lo = o.shard & 252
		WHERE o.published_at IS NULL`, stranger)
	require.NoError(w.t, err)
	unpublished, err := pgx.CollectRows(rows, pgx.RowToStructByPos[row])
	require.NoError(w.t, err)
	w.checker.checkTable(unpublished)
	require.NoError(w.t, w.checker.verdict())
	return unpublished
}

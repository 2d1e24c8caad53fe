package inboxmodel_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
)

const modelConsumer = "modelled"

// system handles the model's messages on a real database.
type system struct {
	*testBundle
	ordering inbox.Ordering
	maxBatch int
	starts   int            // number of processes started
	effects  map[string]int // by message name

	mu         sync.Mutex // guards behaviours
	behaviours map[string]*systemBehaviour
}

// systemBehaviour adds the way of failing to a behaviour.
type systemBehaviour struct {
	behaviour
	way string
}

// The ways in which an attempt fails, always after writing its effect.
const (
	withError     = "an error"
	withPanic     = "a panic"
	ignoredError  = "an ignored statement error"
	connectionCut = "a lost connection"
)

var errModel = errors.New("no")

func newSystem(t *testing.T, ordering inbox.Ordering, maxBatch int) *system {
	t.Helper()
	w := &system{testBundle: setup(t), ordering: ordering, maxBatch: maxBatch}
	w.Exec(t, `CREATE TABLE took (n bigint GENERATED ALWAYS AS IDENTITY, name text NOT NULL)`)
	return w
}

// reset deletes all state.
func (w *system) reset(t *rapid.T) {
	w.behaviours, w.effects = make(map[string]*systemBehaviour), make(map[string]int)
	for _, table := range []string{"took", "processed_messages", "inbox_messages", "dead_letters", "attempt_journal"} {
		w.do(t, `DELETE FROM `+table)
	}
}

func (w *system) do(t *rapid.T, sql string, args ...any) {
	_, err := w.Pool.Exec(t.Context(), sql, args...)
	require.NoError(t, err)
}

// process simulates a consumer process that can crash.
type process struct {
	*inbox.Inbox
	w    *system
	name string
	link link
	pool *pgxpool.Pool
	ctx  context.Context // ends with the process

	mu    sync.Mutex // guards the fields below
	end   context.CancelFunc
	dead  bool
	point inbox.EventKind // crash point; 0 means none
	with  string          // message to crash on; empty for events without a message
}

func (w *system) start(t *rapid.T) *process {
	w.starts++
	p := &process{w: w, name: fmt.Sprintf("%s_%d", w.Schema, w.starts)}
	p.ctx, p.end = context.WithCancel(context.Background())
	var err error
	p.pool, err = p.link.pool(w.URL, p.name, 4)
	require.NoError(t, err)
	p.Inbox, err = inbox.New(p.pool, modelConsumer, p.handle, inbox.Config{
		Schema: w.Schema, Ordering: w.ordering, MaxBatch: w.maxBatch, Observer: p, Logger: slog.New(slog.DiscardHandler),
		QuickAttempts: modelQuick, QuickDelay: time.Millisecond, QuickMaxDelay: time.Millisecond,
		Retry:          inbox.Retry{Attempts: modelAttempts, Delay: time.Millisecond, MaxDelay: time.Millisecond},
		OutageMaxDelay: 10 * time.Millisecond,
	})
	require.NoError(t, err)
	return p
}

// stop shuts down a running or crashed process. It waits until the server has
// ended the process's sessions and transactions.
func (p *process) stop(t *rapid.T) {
	p.end()
	p.pool.Close()
	waitCtx, stopWaiting := context.WithTimeout(t.Context(), testkit.Timeout)
	defer stopWaiting()
	require.NoError(t, testkit.Poll(waitCtx, "the end of the process's sessions", func() bool {
		var sessions int
		err := p.w.Pool.QueryRow(t.Context(), `SELECT count(*) FROM pg_stat_activity WHERE application_name = $1`, p.name).Scan(&sessions)
		return err == nil && sessions == 0
	}))
}

// dies schedules a crash at a point of the named message.
func (p *process) dies(point inbox.EventKind, with string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.point, p.with = point, with
}

// Observe implements [inbox.Observer].
func (p *process) Observe(_ context.Context, e inbox.Event) {
	if e.Kind == inbox.Claimed {
		return // handle passes this point
	}
	name := ""
	if e.Message != nil {
		name = string(e.Message.Payload)
	}
	p.pass(e.Kind, name)
}

// pass crashes the process if this is its crash point, and reports whether it
// is dead. A dead process cannot reach the database.
func (p *process) pass(point inbox.EventKind, name string) (dead bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.dead && p.point == point && p.with == name {
		p.dead = true
		p.link.block()
		p.end()
	}
	return p.dead
}

// diedAt returns the point at which the process crashed, or 0.
func (p *process) diedAt() inbox.EventKind {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.dead {
		return 0
	}
	return p.point
}

func (p *process) died() bool { return p.diedAt() != 0 }

// handle writes an effect and then follows the message's behaviour.
func (p *process) handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	name := string(msg.Payload)
	if _, err := tx.Exec(ctx, `INSERT INTO took (name) VALUES ($1)`, name); err != nil {
		return err
	}
	if p.pass(inbox.Claimed, name) {
		return errModel
	}
	batched, err := inBatch(ctx, tx)
	if err != nil {
		return err
	}
	mode, way := p.w.attempt(name, batched)
	return endAttempt(mode, way, func(sql string) error {
		_, err := tx.Exec(ctx, sql)
		return err
	})
}

// endAttempt ends a handler as mode and way say. Exec runs a statement in its transaction.
func endAttempt(mode failureMode, way string, exec func(sql string) error) error {
	switch {
	case mode == "":
		return nil
	case mode == permanent:
		return handler.Permanent(errModel)
	case way == withPanic:
		panic(errModel)
	case way == ignoredError:
		_ = exec(`SELECT 1/0`)
		return nil
	case way == connectionCut:
		return exec(`SELECT pg_terminate_backend(pg_backend_pid())`)
	default:
		return errModel
	}
}

// attempt returns how the next attempt of the message fails. A run in a batch
// fails likewise, but is no attempt.
func (w *system) attempt(name string, batched bool) (s failureMode, way string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f := w.behaviours[name]
	if f.persistent == "" && f.failures == 0 {
		return "", ""
	}
	if !batched {
		f.failures = max(f.failures-1, 0)
	}
	if f.persistent == permanent {
		return permanent, f.way
	}
	return retryable, f.way
}

// work expires the leases of crashed processes. It then runs Work until no
// message is ready or the process crashes.
func (p *process) work(t *rapid.T, meanwhile func()) {
	p.w.do(t, `UPDATE inbox_messages SET ready_at = clock_timestamp() WHERE lease_owner IS NOT NULL`)
	ctx, cancel := context.WithCancel(p.ctx)
	done := make(chan error, 1)
	go func() { done <- p.Work(ctx) }()
	meanwhile()
	var waiting string
	waitCtx, stopWaiting := context.WithTimeout(t.Context(), testkit.Timeout)
	defer stopWaiting()
	err := testkit.Poll(waitCtx, "an inbox without ready messages", func() bool {
		err := p.w.Pool.QueryRow(t.Context(), `SELECT coalesce(string_agg(message || ' ' || state || ' ' || ready_at || coalesce(errors::text, ''), ', '), '')
			FROM stored WHERE ready_at IS NOT NULL`).Scan(&waiting)
		return p.died() || err == nil && waiting == ""
	})
	require.NoError(t, err, "still ready: %s", waiting)
	cancel()
	err = <-done
	require.True(t, err == nil || p.died(), err)
}

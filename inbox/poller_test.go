package inbox_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A process stalls with a leased message, and another process dead-letters it.
// When the first process resumes, the message runs only if an operator has
// replayed it.
func TestWork_DeadLetteredByAnotherWorker(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, ordering := range []inbox.Ordering{inbox.BestEffort, inbox.Strict} {
		for _, replayed := range []bool{false, true} {
			t.Run(map[bool]string{false: "Dead", true: "Replayed"}[replayed]+"/"+ordering.String(), func(t *testing.T) {
				t.Parallel()

				b := setup(t)
				slow := &inboxkit.Blocking{Release: make(chan struct{})}
				frozen := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
					if msg.ID == "slow" {
						return slow.Handle(ctx, tx, msg)
					}
					return effect(ctx, tx, msg)
				}, inbox.Config{Ordering: ordering, Workers: 1, WorkAhead: 2})
				for _, msg := range []*handler.Message{keyed("slow", "other"), keyed("evt_1", "k")} {
					_, err := frozen.Store(t.Context(), msg)
					require.NoError(t, err)
				}
				works(t, frozen)
				testkit.AwaitWithin(t, "a running handler and no unleased message", deadline, func() bool {
					return slow.Running.Load() == 1 && b.Count(t, `SELECT count(*) FROM inbox_messages WHERE lease_owner IS NULL`) == 0
				})

				// The lease expires, and another process's handler rejects the message.
				b.Exec(t, `UPDATE inbox_messages SET ready_at = clock_timestamp(), lease_owner = gen_random_uuid() WHERE message_text = 'evt_1'`)
				stop := works(t, b.Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error {
					return handler.Permanent(errors.New("unknown account"))
				}, inbox.Config{Ordering: ordering}))
				testkit.AwaitWithin(t, "the dead letter", deadline, func() bool { return len(b.Letters(t)) == 1 })
				stop()
				store := inboxstore.New(b.Schema)
				if replayed {
					require.NoError(t, store.Replay(t.Context(), b.Pool, b.Letters(t)[0].ID, "ann"))
				}
				close(slow.Release)
				if replayed {
					testkit.AwaitWithin(t, "a resolved letter", deadline, func() bool { return b.Letters(t)[0].State == dlq.Resolved })
					require.Equal(t, 1, b.Effects(t, "evt_1"))
					return
				}
				testkit.AwaitWithin(t, "the slow effect and an idle worker", deadline, func() bool { return frozen.Stats().Running+frozen.Stats().Waiting == 0 && b.Effects(t, "slow") == 1 })
				require.NoError(t, store.Discard(t.Context(), b.Pool, b.Letters(t)[0].ID, "ann"))
				require.Zero(t, b.Effects(t, "evt_1"))
			})
		}
	}
}

// The lease of a waiting message expired, as after an outage, and its own poller took it again.
// The message then ran twice, each time with a full budget of attempts.
func TestWork_TakesItsOwnExpiredLease(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	slow := &inboxkit.Blocking{Release: make(chan struct{})}
	var runs atomic.Int64
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID != "failing" {
			return slow.Handle(ctx, tx, msg)
		}
		runs.Add(1)
		return errors.New("not yet")
	}, inbox.Config{
		Workers: 1, QuickAttempts: 1, Lease: time.Hour, HandlerTimeout: 10 * time.Minute,
		Retry: inbox.Retry{Delay: 100 * time.Hour, MaxDelay: 100 * time.Hour, MaxAge: 200 * time.Hour},
	})
	store := func(id string) {
		_, err := in.Store(t.Context(), keyed(id, b.Schema))
		require.NoError(t, err)
	}
	awaitLease := func() {
		testkit.AwaitWithin(t, "the lease of the failing message", deadline, func() bool {
			return b.Count(t, `SELECT count(*) FROM inbox_messages WHERE message_text = 'failing' AND ready_at > now()`) == 1
		})
	}
	store("slow")
	store("failing")
	works(t, in)
	awaitLease()

	b.Exec(t, `UPDATE inbox_messages SET ready_at = now() WHERE message_text = 'failing'`)
	awaitLease()
	store("last")
	close(slow.Release)

	testkit.AwaitWithin(t, "the effect of the last message", deadline, func() bool { return b.Effects(t, "last") == 1 })
	require.EqualValues(t, 1, runs.Load())
}

// Messages awaiting a retry were kept in memory, and a million of
// them crashed the process (parallel-consumer#832). They wait in the database,
// so a poller handles due messages without extra memory. The flag -waiting
// sets their number (make soak: a million).
func TestWork_ManyWaitForTheirNextAttempt(t *testing.T) {
	t.Parallel()
	services.Long(t)
	services.Linux(t, "measure memory")

	waiting := cmp.Or(*inbox.WaitingFlag, 40_000)
	const due = 200
	tests := []struct {
		name    string
		waiting int
		after   string // delay until they are ready
	}{
		{name: "Alone", after: "0 s"},
		{name: "Delayed", waiting: waiting, after: "1 h"},
		{name: "Ready", waiting: waiting, after: "0 s"}, // as after an outage
	}
	peaks := map[string]int{}
	for _, tt := range tests { // sequential, so that the measurements do not interfere
		b := setup(t)
		b.fill(t, tt.waiting, tt.after)
		b.Exec(t, `UPDATE inbox_messages SET attempts = 3, first_failed_at = clock_timestamp(), last_failed_at = clock_timestamp()`)
		b.Exec(t, `VACUUM ANALYZE inbox_messages`)
		in := b.Inbox(t, effect, inbox.Config{})
		for i := range due {
			_, err := in.Store(t.Context(), message(fmt.Sprint("due_", i)))
			require.NoError(t, err)
		}
		b.Exec(t, `UPDATE inbox_messages SET ready_at = clock_timestamp() - interval '1 h' WHERE message_text LIKE 'due%'`) // these run first

		w := b.worker(t)
		testkit.AwaitWithin(t, "the effects of the due messages: "+tt.name, child.Timeout, func() bool { return b.Count(t, `SELECT count(*) FROM effects WHERE message_id LIKE 'due%'`) == due })
		w.Finish(t)

		var kB int
		require.NoError(t, w.Receive(&kB))
		peaks[tt.name] = kB
		if tt.name == "Delayed" {
			require.Equal(t, due, b.Count(t, `SELECT count(*) FROM effects`), "the others wait")
		}
		require.Zero(t, b.Count(t, `SELECT count(*) FROM inbox_messages WHERE lease_owner IS NOT NULL`))
	}
	t.Logf("peak memory in kB: %v", peaks)
	const more = 20 << 10 // kB; each waiting message has a payload of 1000 bytes
	require.Less(t, peaks["Delayed"], peaks["Alone"]+more)
	require.Less(t, peaks["Ready"], peaks["Alone"]+more)
}

// timestampFinder finds statements with a timestamp argument. Retries must send
// only durations, which do not depend on the host's clock.
type timestampFinder struct {
	mu         sync.Mutex // guards the fields below
	found      []string
	statements int
}

func (n *timestampFinder) see(s pgtest.Statement) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.statements++
	for _, arg := range s.Args {
		switch arg := arg.(type) {
		case time.Time:
			n.found = append(n.found, s.SQL)
		case pgtype.Timestamptz:
			if arg.Valid && arg.InfinityModifier == pgtype.Finite { // a poll begins at -infinity
				n.found = append(n.found, s.SQL)
			}
		}
	}
}

// The pollers' clocks are an hour ahead of or behind the database's. Pollers
// send only durations, so retry delays and leases still end on time.
func TestWork_ClockSkew(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, skew := range []string{"1 hour", "-1 hour"} {
		t.Run(skew, func(t *testing.T) {
			t.Parallel()

			const n, dead = 20, `'00000000-0000-7000-8000-000000000001'`
			b := setup(t)
			b.Exec(t, `CREATE FUNCTION clock_timestamp() RETURNS timestamptz LANGUAGE sql VOLATILE
				AS $$ SELECT pg_catalog.clock_timestamp() + interval '`+skew+`' $$`)
			b.Exec(t, `CREATE FUNCTION now() RETURNS timestamptz LANGUAGE sql STABLE
				AS $$ SELECT pg_catalog.now() + interval '`+skew+`' $$`)
			sent := &timestampFinder{}
			config, err := pgxpool.ParseConfig(b.URL)
			require.NoError(t, err)
			config.ConnConfig.RuntimeParams["search_path"] = b.Schema + ", pg_catalog" // shadows the built-in clock functions
			config.ConnConfig.Tracer = pgtest.Tracer{BeforeQuery: sent.see, AfterBatchQuery: sent.see}
			config.MaxConns = 6
			pool, err := pgxpool.NewWithConfig(t.Context(), config)
			require.NoError(t, err)
			t.Cleanup(pool.Close)
			var off time.Duration
			require.NoError(t, pool.QueryRow(t.Context(), `SELECT clock_timestamp() - pg_catalog.clock_timestamp()`).Scan(&off))
			require.InDelta(t, time.Hour, off.Abs(), float64(time.Minute), "the database's clock is skewed")

			var fixed atomic.Bool
			h := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				switch {
				case msg.ID == "later" && !fixed.Load():
					return handler.RetryAfter(30*time.Minute, errors.New("not now"))
				case msg.ID == "twice" && !fixed.Load():
					fixed.Store(true)
					return errors.New("not yet")
				}
				return effect(ctx, tx, msg)
			}
			cfg := inbox.Config{QuickAttempts: 1, Retry: retries, Lease: 2 * time.Second}
			in := b.InboxOn(t, pool, "shipping", h, cfg)
			for i := range n {
				_, err := in.Store(t.Context(), keyed(fmt.Sprint("evt_", i), fmt.Sprint(i%3)))
				require.NoError(t, err)
			}
			// A crashed process holds one message. Its lease expires in a second by the
			// database's clock.
			_, err = pool.Exec(t.Context(), `UPDATE inbox_messages SET lease_owner = `+dead+`, ready_at = clock_timestamp() + interval '1 s' WHERE message_text = 'evt_7'`)
			require.NoError(t, err)
			outcome, err := in.Process(t.Context(), message("later"))
			require.NoError(t, err)
			require.Equal(t, handler.Stored, outcome)
			works(t, in)
			works(t, b.InboxOn(t, pool, "shipping", h, cfg))
			_, err = in.Process(t.Context(), message("twice"))
			require.NoError(t, err)

			testkit.AwaitWithin(t, "an inbox with only the delayed message", deadline, func() bool { return b.InboxRows(t) == 1 })
			require.Equal(t, n+1, b.Count(t, `SELECT count(*) FROM effects`))
			require.Zero(t, b.Effects(t, "later"))
			var until, failing time.Duration // by the database's clock
			require.NoError(t, pool.QueryRow(t.Context(), `SELECT ready_at - clock_timestamp(), clock_timestamp() - first_failed_at FROM inbox_messages`).Scan(&until, &failing))
			require.InDelta(t, 30*time.Minute, until, float64(time.Minute))
			require.InDelta(t, 0, failing, float64(time.Minute))

			sent.mu.Lock()
			defer sent.mu.Unlock()
			require.Empty(t, sent.found)
			require.Greater(t, sent.statements, 100)
		})
	}
}

// runDelayedNow calls RunNow for all delayed messages and reports whether the
// inbox is empty.
func (b *testBundle) runDelayedNow(t *testing.T) bool {
	t.Helper()
	store := inboxstore.New(b.Schema)
	records, err := store.List(t.Context(), b.Pool, inboxstore.Filter{State: inboxstore.StateDelayed, Limit: 1000})
	require.NoError(t, err)
	for _, r := range records {
		_, err := store.RunNow(t.Context(), b.Pool, r.Consumer, r.Message.ID)
		require.NoError(t, err)
	}
	return b.InboxRows(t) == 0
}

// In a rolling deploy, the old program has no handler for a new type. It
// postpones those messages, and they keep their order.
func TestWork_TypeOfAnotherProgram(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	h := b.sequence(t, func(*handler.Message) error { return nil })
	program := func(types ...string) *inbox.Inbox {
		routes := make(map[string]handler.Func)
		for _, kind := range types {
			routes[kind] = h.handle
		}
		return b.InboxOn(t, b.NewPool(t, 5), "shipping", handler.Mux(routes, nil), inbox.Config{Ordering: inbox.Strict})
	}
	old, recent := program("order.paid"), program("order.paid", "order.sent")
	var want []string
	for i := range 8 {
		id := fmt.Sprintf("k%03d-%d", i/4, i)
		msg := keyed(id, id[:4])
		if i%2 == 1 {
			msg.Type = "order.sent"
		}
		want = append(want, id)
		outcome, err := recent.Store(t.Context(), msg)
		require.NoError(t, err)
		require.Equal(t, handler.Stored, outcome)
	}

	works(t, old)
	testkit.AwaitWithin(t, "two postponed messages", deadline, func() bool {
		return b.Count(t, `SELECT count(*) FROM inbox_messages WHERE ready_at > clock_timestamp() AND lease_owner IS NULL`) == 2
	})
	require.ElementsMatch(t, []string{"k000-0", "k001-4"}, h.seen(t), "successors wait")
	records, err := inboxstore.New(b.Schema).List(t.Context(), b.Pool, inboxstore.Filter{State: inboxstore.StateDelayed})
	require.NoError(t, err)
	require.Len(t, records, 2)
	for _, r := range records {
		require.Contains(t, r.Errors[0], "unknown message type")
		require.Zero(t, r.Attempts)
	}

	works(t, recent)
	testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.runDelayedNow(t) })
	seen := h.ofKeys(t)
	require.Equal(t, want, append(seen["k000"], seen["k001"]...))
	require.Empty(t, b.Letters(t))
}

// A replayed message waits for a process that has a handler for its type.
func TestReplay_TypeOfAnotherProgram(t *testing.T) {
	t.Parallel()

	b := setup(t)
	old := b.Inbox(t, handler.Mux(map[string]handler.Func{"order.sent": effect}, nil), inbox.Config{})
	outcome, err := old.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	letter := b.Letters(t)[0]
	require.Equal(t, dlq.UnknownType, letter.Reason)

	outcome, err = old.Replay(t.Context(), letter.ID)
	require.NoError(t, err)
	require.Equal(t, handler.Stored, outcome)
	works(t, old)
	require.NoError(t, inboxstore.New(b.Schema).Replay(t.Context(), b.Pool, letter.ID, "ann"))
	_, err = inboxstore.New(b.Schema).RunNow(t.Context(), b.Pool, "shipping", "evt_1")
	require.NoError(t, err)
	require.Equal(t, dlq.Replaying, b.Letters(t)[0].State)
	require.Zero(t, b.Effects(t, "evt_1"))

	works(t, b.Inbox(t, effect, inbox.Config{}))
	testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.runDelayedNow(t) })
	require.Equal(t, 1, b.Effects(t, "evt_1"))
	require.Equal(t, dlq.Resolved, b.Letters(t)[0].State)
	require.Equal(t, 1, b.Letters(t)[0].Attempts, "a successful replay adds no attempts")
}

// If no process has a handler within Retry.MaxAge, the message becomes a dead
// letter.
func TestWork_TypeWithoutHandler(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, handler.Mux(map[string]handler.Func{}, nil), inbox.Config{})
	_, err := in.Store(t.Context(), message("evt_1"))
	require.NoError(t, err)
	b.Exec(t, `UPDATE inbox_messages SET stored_at = stored_at - interval '400 days'`)
	works(t, in)
	testkit.AwaitWithin(t, "the dead letter", deadline, func() bool { return len(b.Letters(t)) == 1 })
	require.Equal(t, dlq.UnknownType, b.Letters(t)[0].Reason)
	require.Zero(t, b.InboxRows(t))
}

// Two consumers share the table. Neither takes the other's messages, and a
// decision affects only one consumer.
func TestWork_AnotherConsumer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	consumer := func(name string, h handler.Func) *inbox.Inbox {
		return b.InboxOn(t, b.NewPool(t, 5), name, h, inbox.Config{Ordering: inbox.Strict})
	}
	shipping := consumer("shipping", effect)
	billing := consumer("billing", func(context.Context, pgx.Tx, *handler.Message) error {
		return handler.Permanent(errors.New("no such order"))
	})
	for _, in := range []*inbox.Inbox{shipping, billing} {
		for _, id := range []string{"evt_1", "evt_2"} {
			outcome, err := in.Store(t.Context(), keyed(id, "k"))
			require.NoError(t, err)
			require.Equal(t, handler.Stored, outcome)
		}
	}
	works(t, billing)
	testkit.AwaitWithin(t, "the first dead letter", deadline, func() bool { return len(b.Letters(t)) == 1 })
	store := inboxstore.New(b.Schema)
	status := func() (waiting map[string]inboxstore.ConsumerStatus) {
		st, err := store.Status(t.Context(), b.Pool)
		require.NoError(t, err)
		waiting = make(map[string]inboxstore.ConsumerStatus)
		for _, c := range st.Consumers {
			waiting[c.Consumer] = c
		}
		return waiting
	}
	require.EqualValues(t, []int64{1, 1}, []int64{status()["billing"].Parked, status()["billing"].Behind})
	require.EqualValues(t, []int64{1, 1}, []int64{status()["shipping"].Ready, status()["shipping"].Behind})

	require.NoError(t, store.Discard(t.Context(), b.Pool, b.Letters(t)[0].ID, "ann"))
	testkit.AwaitWithin(t, "two dead letters", deadline, func() bool { return len(b.Letters(t)) == 2 })
	require.EqualValues(t, []int64{1, 1}, []int64{status()["shipping"].Ready, status()["shipping"].Behind})
	works(t, shipping)
	testkit.AwaitWithin(t, "both effects", deadline, func() bool { return b.Effects(t, "evt_1") == 1 && b.Effects(t, "evt_2") == 1 })
	require.EqualValues(t, 1, status()["billing"].Parked)
}

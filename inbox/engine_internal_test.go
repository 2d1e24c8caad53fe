package inbox

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/tables/blockedkeys"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// While a consumer caught up, small messages of other partitions took every
// freed byte and starved a large message.
func TestBudget_AdmitsWaitersInOrder(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := newBudget(100, 10)
	require.NoError(t, b.take(t.Context(), nil, 6))
	large := make(chan error, 1)
	go func() { large <- b.take(t.Context(), nil, 8) }()
	require.Eventually(t, func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		return b.room != nil
	}, time.Minute, time.Millisecond, "the large message waits")

	gone, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, b.take(gone, nil, 2), context.Canceled, "the small message fits, but must not overtake")
	drains := make(chan struct{})
	close(drains)
	require.ErrorIs(t, b.take(t.Context(), drains, 2), ErrDraining)

	b.give(6)
	require.NoError(t, <-large)
	require.NoError(t, b.take(t.Context(), nil, 2))
}

func TestStalledSet(t *testing.T) {
	t.Parallel()

	var s stalledSet
	for id := range byte(2 * policy.ManyStalled) {
		require.Equal(t, min(int(id)+1, policy.ManyStalled), s.count(0, dedup.ID{id}, dedup.ID{id}), "a message counts once")
	}
	require.Zero(t, s.count(1), "a handled message resets the count")
}

// AllocsPerRun does not work in a parallel test.
func TestCheckGates_AllocatesNothing(t *testing.T) {
	services.Slow(t)
	i := &intake{gates: []*breaker.Breaker{breaker.New("invoices", breaker.Config{})}}
	var err error
	require.Zero(t, testing.AllocsPerRun(1000, func() { err = i.checkGates() }))
	require.NoError(t, err)
}

// The default retries ended after half a minute. The shortest of 10,000
// drawn schedules outlasts an hour, and the longest ends within a day.
func TestRetry_DrawnDefaultSchedules(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	cfg := Config{}.withDefaults(4)
	s := cfg.forPolicy(Retry{})
	shortest, longest := s.Window()
	require.Greater(t, shortest, time.Hour)
	require.Equal(t, 4*time.Hour+8*time.Minute+33*time.Second, longest, "the docs quote it")
	slowestAttempt := 2 * (cfg.HandlerTimeout + cfg.WatchdogGrace) // Prepare and handler
	require.Less(t, longest+time.Duration(s.Retry.Attempts)*slowestAttempt, 24*time.Hour)

	random := rand.New(rand.NewPCG(1, 2))
	ceilings := storedDelays(&s, 1, errors.New("no")) // 600,000 calls of Decide would take seconds
	for _, share := range []float64{0, 0.25, random.Float64()} {
		for i, delay := range storedDelays(&s, share, errors.New("no")) {
			require.Equal(t, time.Duration(share*float64(ceilings[i])), delay, "a delay is a random share of its ceiling")
		}
	}
	for range 10_000 {
		var sum time.Duration
		for _, ceiling := range ceilings {
			sum += time.Duration(random.Float64() * float64(ceiling))
		}
		require.GreaterOrEqual(t, sum, shortest)
		require.LessOrEqual(t, sum, longest)
	}
}

// storedDelays returns the delays in the inbox of a message that always fails.
func storedDelays(c *policy.Config, random float64, err error) (delays []time.Duration) {
	failed, s := result.Result{Kind: result.HandlerFailed, Err: err}, policy.Situation{Random: random}
	var h policy.History
	for h.Plan.Work != result.DeadLetter {
		_, h = policy.Decide(policy.History{Failures: h.Failures}, failed, s, c)
		if h.Plan.Work == result.Store {
			delays, s.Now = append(delays, h.Plan.Delay), s.Now.Add(h.Plan.Delay)
		}
	}
	return delays
}

func TestRetry_WindowEndsAtMaxAge(t *testing.T) {
	t.Parallel()

	shortest, longest := Config{Retry: Retry{Attempts: math.MaxInt}}.withDefaults(4).forPolicy(Retry{Attempts: math.MaxInt, MaxDelay: 30 * time.Second}).Window()

	require.Equal(t, 24*time.Hour, shortest)
	require.Equal(t, 24*time.Hour+30*time.Second, longest)
}

// lastQuery records a statement instead of sending it.
type lastQuery struct{ sql string }

func (q *lastQuery) Query(_ context.Context, sql string, _ ...any) (pgx.Rows, error) {
	q.sql = sql
	return nil, errors.ErrUnsupported
}

// WaitingFlag is exported because a test of package inbox_test reads it too.
var WaitingFlag = flag.Int("waiting", 0, "the number of waiting messages (default: each test's own)")

// The search for blocked keys must not scan the waiting rows. The flag -waiting sets their number.
func TestPlans_BlockedKeys(t *testing.T) {
	t.Parallel()
	services.Long(t)

	waiting := cmp.Or(*WaitingFlag, 200_000)
	db := pgtest.New(t)
	for _, statement := range []string{
		// Two consumers. Half of the rows have a key, one key per 100 rows. A few
		// rows are ready; the others are behind or delayed.
		`INSERT INTO inbox_messages (consumer_id, message_id, key_hash, place, ready_at, payload)
		SELECT n % 2, lpad(to_hex(n), 32, '0')::uuid, CASE WHEN n % 10 < 5 THEN n / 100 END, n,
			CASE WHEN n % 10 >= 5 OR n % 100 = 0 THEN clock_timestamp() + make_interval(secs => n - 100) END, '\x00'
		FROM generate_series(1, ` + strconv.Itoa(waiting) + `) AS n`,
		`ANALYZE inbox_messages`,
	} {
		_, err := db.Pool.Exec(t.Context(), statement)
		require.NoError(t, err)
	}

	var sent lastQuery
	_, err := blockedkeys.NewFinder(db.Schema).List(t.Context(), &sent, 0)
	require.ErrorIs(t, err, errors.ErrUnsupported)
	for _, mode := range []string{"force_custom_plan", "force_generic_plan"} {
		plan := db.Explain(t, mode, sent.sql, `0, '5 min', 10000, 20`)

		require.NotContains(t, plan, "Seq Scan on inbox_messages", mode)
		require.NotContains(t, plan, "Sort Key: i.", mode)
		require.Contains(t, plan, "inbox_messages_consumer_id_ready_at_idx", mode)
		require.Contains(t, plan, "inbox_messages_consumer_id_key_hash_seq_idx", mode)
	}
}

// With Attempts 100, a message gave up within 47 minutes, and with the default of 60 within 249.
func TestRetry_MoreAttemptsNeverGiveUpSooner(t *testing.T) {
	t.Parallel()

	lasts := func(cfg Config, err error) (sum time.Duration) {
		retries := cfg.withDefaults(4).forPolicy(cfg.Retry)
		for _, delay := range storedDelays(&retries, 1, err) {
			sum += delay
		}
		return sum
	}
	plain := errors.New("no")
	for name, with := range map[string]func(Retry) Config{
		"Retry":   func(r Retry) Config { return Config{Retry: r} },
		"RetryOf": func(r Retry) Config { return Config{RetryOf: func(error) Retry { return r }} },
		"RetryOfAboveFew": func(r Retry) Config {
			return Config{Retry: Retry{Attempts: 8}, RetryOf: func(error) Retry { return r }}
		},
	} {
		for _, err := range []error{plain, handler.RetryAfter(2*time.Second, plain)} {
			require.Equal(t, lasts(Config{}, err), lasts(with(Retry{Attempts: 60}), err), name)
			require.Greater(t, lasts(with(Retry{Attempts: 100}), err), lasts(Config{}, err), name)
			require.Less(t, lasts(with(Retry{Attempts: 100, MaxDelay: 30 * time.Second}), err), 50*time.Minute, name)
		}
	}
	require.Less(t, lasts(Config{Retry: Retry{Attempts: 59}}, plain), 30*time.Minute, "the released schedule")
	require.NoError(t, Config{Ordering: Strict, Retry: Retry{Attempts: 100, Delay: time.Minute}}.withDefaults(4).validate(4))
}

// A message of StoreTx waited for the regular poll, half a second on average.
func TestStoreTx_WakesTheWorker(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	in, err := New(db.Pool, "shipping", func(context.Context, pgx.Tx, *handler.Message) error { return nil }, Config{Schema: db.Schema})
	require.NoError(t, err)

	for range 2 {
		require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
			_, err := in.StoreTx(t.Context(), tx, &handler.Message{ID: "evt_1"})
			return err
		}))
	}

	require.Len(t, in.queue.Wakeups, 1)
	require.Equal(t, 1, in.queue.Expected(), "a duplicate adds no row")
}

package calls_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// meter is a base transport that notes when each request begins.
type meter struct {
	http.Transport

	mu    sync.Mutex // guards began
	began []time.Time
}

func (m *meter) RoundTrip(req *http.Request) (*http.Response, error) {
	m.mu.Lock()
	m.began = append(m.began, time.Now())
	m.mu.Unlock()
	return m.Transport.RoundTrip(req)
}

// requireRate fails unless total requests have begun, and at most n in any period per.
func (m *meter) requireRate(t *testing.T, total, n int, per time.Duration) {
	t.Helper()
	m.mu.Lock()
	defer m.mu.Unlock()
	require.Len(t, m.began, total)
	for i, at := range m.began[n:] {
		require.Greater(t, at.Sub(m.began[i]), per, "request %d", i+n)
	}
}

// A burst meets a rate, with a provider that has no idempotency keys. However the calls are made, their requests keep
// the rate, and no message uses an attempt.
func TestRate_KeepsTheLimit(t *testing.T) {
	t.Parallel()

	const messages, n, per = 20, 5, 100 * time.Millisecond
	for _, way := range []string{"Backlog", "Gate", "AskFirst", "AskFirstGate", "TwoWrites", "HiddenError", "MaxConcurrent"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()

			c, base, o, perCall := newCarrier(t), &meter{}, noKeys(), 1
			cfg := httpbreaker.Config{Base: base, MaxRate: c.ledger.Rate(n, per)}
			if way == "MaxConcurrent" {
				cfg.MaxConcurrent = 1
			}
			transport := c.transport(t, cfg)
			book := c.sender(transport.Client(), "POST /book", false)
			send := book
			switch way {
			case "AskFirst", "AskFirstGate":
				o.AskFirst, o.WasItDone, perCall = true, c.finder(transport.Client()), 2
			case "TwoWrites":
				label := func(ctx context.Context, key string, p parcel) ([]byte, error) {
					return book(ctx, key, parcel{"label" + p.ID})
				}
				send, perCall = inTurn(book, label), 2
			case "HiddenError":
				send = func(ctx context.Context, key string, p parcel) ([]byte, error) {
					if _, err := book(ctx, key, p); err != nil {
						return nil, errors.New("the SDK has failed")
					}
					return nil, nil
				}
			}
			in := c.consume(t, c.booking(send, o), inbox.Config{Gates: c.gatesIf(t, strings.HasSuffix(way, "Gate"), transport)})

			require.Equal(t, tally{Effects: messages}, c.play(t, messages))

			base.requireRate(t, messages*perCall, n, per)
			require.Zero(t, in.Stats().FailedAttempts)
			require.NotContains(t, c.log.String(), "level=WARN")
		})
	}
}

func (c *carrier) ledgerOn(t *testing.T, pool *pgxpool.Pool) *calls.Ledger {
	t.Helper()
	ledger, err := calls.New(pool, calls.Config{Schema: c.Schema, Logger: c.log.Logger(slog.LevelDebug)})
	require.NoError(t, err)
	return ledger
}

// One account has used its only turn of the hour, and more of its messages wait than there are workers. They wait in
// its backlog, and the messages of other accounts pass.
func TestRate_OtherAccountsPass(t *testing.T) {
	t.Parallel()

	const waiting, others = 30, 3
	c := newCarrier(t)
	account := func(r *http.Request) string {
		if id, _ := strconv.Atoi(r.URL.Query().Get("id")); id > waiting {
			return strconv.Itoa(id)
		}
		return "busy"
	}
	client := c.transport(t, httpbreaker.Config{Name: account, MaxRate: c.ledger.Rate(1, hour)}).Client()
	in := c.consume(t, c.booking(c.sender(client, "POST /book", false), noKeys()), inbox.Config{})

	c.publish(t, waiting+others)

	testkit.Await(t, "the backlog, and the other accounts", func() bool {
		return c.Count(t, `SELECT count(*) FROM inbox_messages WHERE waits_for = 'busy'`) == waiting-1 && in.Stats().Processed == 1+others
	})
	require.Len(t, c.received(), 1+others)
	require.Zero(t, in.Stats().FailedAttempts)
}

// The messages of a strict key wait for their turns, and keep their order.
func TestRate_KeepsTheOrderOfAKey(t *testing.T) {
	t.Parallel()

	c := newCarrier(t)
	client := c.transport(t, httpbreaker.Config{MaxRate: c.ledger.Rate(5, 200*time.Millisecond)}).Client()
	c.consume(t, c.booking(c.sender(client, "POST /book", false), noKeys()), inbox.Config{Ordering: inbox.Strict})
	want := map[string][]string{}
	for i := range 24 {
		key := string(rune('a' + i%2))
		msg := parcelMessage(fmt.Sprint(key, i))
		msg.Key = []byte(key)
		c.enqueue(t, msg)
		want[key] = append(want[key], "/book "+msg.ID)
	}

	require.Equal(t, tally{Effects: 24}, c.await(t))

	for key, requests := range want {
		require.Equal(t, requests, slices.DeleteFunc(c.received(), func(r string) bool { return !strings.HasPrefix(r, "/book "+key) }))
	}
}

// Three processes drain one backlog. They run a message only when it has a turn, so nearly no try is in vain.
func TestRate_BacklogsTakeOnlyInvitedMessages(t *testing.T) {
	t.Parallel()

	const messages = 40
	c := newCarrier(t)
	for range 3 {
		client := c.transport(t, httpbreaker.Config{MaxRate: c.ledger.Rate(2, 100*time.Millisecond)}).Client()
		c.consume(t, c.booking(c.sender(client, "POST /book", false), noKeys()), inbox.Config{})
	}

	require.Equal(t, tally{Effects: messages}, c.play(t, messages))

	// The epoch counts the tries. The first one puts a message into the backlog.
	require.Less(t, c.Count(t, `SELECT sum(epoch)::int FROM calls`), messages*5/2)
}

// A backlog has advanced at its rate for two hours, and semel check required action every night. It now does so only
// after a day.
func TestRate_LongBacklogRequiresNoAction(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	c := newCarrier(t)
	client := c.transport(t, httpbreaker.Config{MaxRate: c.ledger.Rate(1, time.Second)}).Client()
	c.consume(t, c.booking(c.sender(client, "POST /book", false), noKeys()), inbox.Config{})
	c.publish(t, 100)
	testkit.Await(t, "the backlog", func() bool {
		return c.Count(t, `SELECT (SELECT count(*) FROM effects) + count(*) FROM inbox_messages WHERE waits_for IS NOT NULL`) == 100
	})
	age := func(d time.Duration) {
		c.Exec(t, `UPDATE inbox_messages SET stored_at = stored_at - $1::interval, waits_since = waits_since - $1::interval`, d)
	}
	heldIs := func(severity health.Severity) bool {
		return slices.ContainsFunc(c.concerns(t), func(c health.Concern) bool { return c.Kind == health.Held && c.Severity == severity })
	}

	age(2 * hour)
	testkit.AwaitEvery(t, "a backlog that needs no action", testkit.Timeout, 200*time.Millisecond, func() bool { return heldIs(health.Recovering) })

	age(22 * hour)
	require.True(t, heldIs(health.NeedsPerson))
}

// A call's second request could never be sent in time. The message fails and says why, instead of repeating the first
// request for ever.
func TestRate_TooLowForTwoRequests(t *testing.T) {
	t.Parallel()

	c := newCarrier(t)
	client := c.transport(t, httpbreaker.Config{MaxRate: c.ledger.Rate(1, time.Minute)}).Client()
	c.consume(t, c.booking(c.sender(client, "POST /book", false), calls.Options{AskFirst: true, WasItDone: c.finder(client)}), inbox.Config{})

	c.publish(t, 1)

	testkit.Await(t, "the advice", func() bool { return c.log.Has("raise its timeout") })
	require.Equal(t, []string{"/find 1"}, c.received())
}

// The role may not use the table of rates. Nothing is sent, the log says why, and the message goes on after the grant.
func TestRate_WithoutTheGrant(t *testing.T) {
	t.Parallel()

	c := newCarrier(t)
	app := c.AsApplication(t)
	var role string
	require.NoError(t, app.QueryRow(t.Context(), `SELECT quote_ident(current_user)`).Scan(&role))
	c.Exec(t, `REVOKE ALL ON rates FROM `+role)
	client := c.transport(t, httpbreaker.Config{MaxRate: c.ledgerOn(t, app).Rate(5, time.Second)}).Client()
	in := c.consume(t, c.booking(c.sender(client, "POST /book", false), noKeys()), inbox.Config{})

	c.publish(t, 1)

	testkit.Await(t, "the cause", func() bool { return c.log.Has("book a turn under MaxRate: ERROR: permission denied") })
	require.Empty(t, c.received())
	c.Exec(t, `GRANT ALL ON rates TO `+role)
	require.Equal(t, tally{Effects: 1}, c.await(t))
	require.Zero(t, in.Stats().FailedAttempts)
}

// Each booking takes longer than the window of its turn, as with a database on another continent. The requests are
// still sent, and keep the rate.
func TestRate_DistantDatabase(t *testing.T) {
	t.Parallel()

	c, base := newCarrier(t), &meter{}
	config := c.Pool.Config()
	config.ConnConfig.Tracer = pgtest.Tracer{BeforeQuery: func(pgtest.Statement) { time.Sleep(60 * time.Millisecond) }}
	distant, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(distant.Close)
	client := c.transport(t, httpbreaker.Config{Base: base, MaxRate: c.ledgerOn(t, distant).Rate(2, 50*time.Millisecond)}).Client()
	c.consume(t, c.booking(c.sender(client, "POST /book", false), noKeys()), inbox.Config{})

	require.Equal(t, tally{Effects: 6}, c.play(t, 6))

	base.requireRate(t, 6, 2, 50*time.Millisecond)
}

// Above READ COMMITTED, a booking collides with one that commits while it waits for the row.
func TestRate_SerializablePool(t *testing.T) {
	t.Parallel()

	c := newCarrier(t)
	s := request.ScheduleOf(c.ledgerOn(t, c.PoolWith(t, map[string]string{"default_transaction_isolation": "serializable"})).Rate(5, time.Second))
	turn, err := s.Book(t.Context(), "a", request.Claim{})
	require.NoError(t, err)

	c.Overtake(t, `UPDATE rates SET next_at = now()`, func() { turn, err = s.Book(t.Context(), "a", request.Claim{Within: time.Minute}) })

	require.NoError(t, err)
	require.True(t, turn.IsBooked)
}

// One booking is slow, as on a busy machine. Its turn must still have a window. Otherwise each request would book
// again, which keeps the machine busy.
func TestRate_SlowBooking(t *testing.T) {
	t.Parallel()

	c := newCarrier(t)
	s := request.ScheduleOf(c.ledger.Rate(100_000, 20*time.Second)) // a request may be half a second late
	for range 3 {
		_, err := s.Book(t.Context(), "a", request.Claim{})
		require.NoError(t, err)
	}
	lock, err := c.Pool.Begin(t.Context())
	require.NoError(t, err)
	_, err = lock.Exec(t.Context(), `UPDATE rates SET next_at = now()`)
	require.NoError(t, err)
	committed := make(chan error)
	time.AfterFunc(time.Second, func() { committed <- lock.Commit(t.Context()) })

	turn, err := s.Book(t.Context(), "a", request.Claim{Within: time.Second})

	require.NoError(t, errors.Join(err, <-committed))
	require.True(t, turn.Until.After(turn.From), "the window is %s", turn.Until.Sub(turn.From))
}

func TestRate_Schedule(t *testing.T) {
	t.Parallel()

	b := inboxkit.Setup(t)
	ledger, err := calls.New(b.Pool, calls.Config{Schema: b.Schema})
	require.NoError(t, err)
	b.Exec(t, `INSERT INTO rates SELECT gen_random_uuid(), now() - age, now() - age FROM unnest('{2 h, 1 min}'::interval[]) AS age`)
	s := request.ScheduleOf(ledger.Rate(1, 20*time.Second))
	book := func(name string, within time.Duration, isBooked bool, turns time.Duration) {
		t.Helper()
		turn, err := s.Book(t.Context(), name, request.Claim{Within: within})
		require.NoError(t, err)
		require.Equal(t, isBooked, turn.IsBooked)
		require.WithinDuration(t, time.Now().Add(turns*s.Gap()), turn.From, s.Gap()/2) //nolint:durationcheck // turns is a count
	}
	invite := func(name string, want int) {
		t.Helper()
		invited, _, err := s.Invite(t.Context(), name, 5)
		require.NoError(t, err)
		require.Equal(t, want, invited)
	}

	book("a", request.Lead, true, 0)
	require.Equal(t, 2, b.Count(t, `SELECT count(*) FROM rates`), "the row that was idle for two hours is gone")
	book("b", request.Lead, true, 0)
	book("a", request.Lead, false, 1)
	book("a", time.Minute, true, 1)
	book("a", request.Lead, false, 2)
	invite("a", 0)
	invite("purged", 1)

	b.Exec(t, `UPDATE rates SET next_at = now() - interval '1 h', free_at = now() - interval '1 h'`)
	invite("a", 1) // idle time earns no burst
	book("a", request.Lead, true, 0)
	book("a", request.Lead, false, 1)

	b.Exec(t, `UPDATE rates SET next_at = next_at + interval '1 day', free_at = free_at + interval '1 day'`) // the clock has moved back
	invite("a", 1)
	book("a", request.Lead, true, 0)
	book("a", request.Lead, false, 1)
}

func TestRate_PanicsWithoutALimit(t *testing.T) {
	t.Parallel()

	ledger := setup(t).ledger
	require.Panics(t, func() { ledger.Rate(0, time.Second) })
	require.Panics(t, func() { ledger.Rate(5, 0) })
}

package outbox_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

var errNo = errors.New("no")

// quick returns a config with short timeouts and delays.
func quick() outbox.RelayConfig {
	return outbox.RelayConfig{
		AttemptTimeout: time.Second, RetryDelay: time.Millisecond, RetryMaxDelay: 20 * time.Millisecond, Poll: 50 * time.Millisecond,
	}
}

// refusing returns err for the events of one aggregate while on is true.
func refusing(aggregate string, on *atomic.Bool, err error) func(context.Context, *handler.Message) error {
	return func(_ context.Context, msg *handler.Message) error {
		if on.Load() && string(msg.Key) == aggregate {
			return err
		}
		return nil
	}
}

// states returns the states of an aggregate's events, in order.
func (b *testBundle) states(t *testing.T, aggregate string) string {
	t.Helper()
	return query[string](t, b, `SELECT coalesce(string_agg(state, ' ' ORDER BY seq), '') FROM semel.events WHERE aggregateid = $1`, aggregate)
}

func (b *testBundle) awaitStates(t *testing.T, aggregate, want string) {
	t.Helper()
	testkit.Await(t, fmt.Sprintf("the states %q of aggregate %s", want, aggregate), func() bool { return b.states(t, aggregate) == want })
}

// A failing event blocks only its own aggregate. Each of the other 99 events in
// its batch is sent once.
func TestRelay_FailureHoldsItsAggregate(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, ordered := range []bool{true, false} {
		t.Run(fmt.Sprintf("ordered=%t", ordered), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			var broken atomic.Bool
			broken.Store(true)
			p := &recorder{ordered: ordered, answer: refusing("bad", &broken, errNo)}
			var events []outbox.Event
			for i := range 98 {
				events = append(events, order(fmt.Sprint(i), 1))
			}
			events = slices.Insert(events, 50, order("bad", 1), order("bad", 2))
			b.write(t, events...)
			b.relay(t, p, quick())

			b.awaitPublished(t, 98)
			testkit.Await(t, "three attempts of the bad event", func() bool {
				return query[int](t, b, `SELECT attempts FROM semel.outbox WHERE aggregateid = 'bad' AND version = 1`) >= 3
			})
			require.Zero(t, query[int](t, b, `SELECT attempts FROM semel.outbox WHERE aggregateid = 'bad' AND version = 2`), "it was never tried")
			require.Equal(t, "no", query[string](t, b, `SELECT last_error FROM semel.outbox WHERE aggregateid = 'bad' AND version = 1`))

			broken.Store(false)
			b.awaitStates(t, "bad", "published published")
			requireOrder(t, p.messages(), 100)
			for _, m := range p.messages() {
				attempt, ok := m.Headers.First(outbox.HeaderAttempt)
				if string(m.Key) == "bad" && m.Version == 1 {
					require.Regexp(t, `^[0-9]+$`, string(attempt))
				} else {
					require.False(t, ok, "a first attempt")
				}
			}
		})
	}
}

// A permanent failure quarantines the event immediately. It blocks its
// aggregate until an operator retries or discards it.
func TestRelay_Quarantine(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name   string
		decide string // by SQL, as the command line does
		want   string
		sent   int
	}{
		{"Retry", `UPDATE semel.outbox SET quarantined_at = NULL, next_attempt_at = clock_timestamp() WHERE version = 1 AND aggregateid = 'bad'`, "published published", 2},
		{"Discard", `UPDATE semel.outbox SET discarded_at = clock_timestamp() WHERE version = 1 AND aggregateid = 'bad'`, "discarded published", 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			var broken atomic.Bool
			broken.Store(true)
			p := &recorder{ordered: true, answer: refusing("bad", &broken, handler.Permanent(errNo))}
			b.write(t, order("bad", 1), order("good", 1), order("bad", 2))
			reported := make(chan outbox.Quarantined, 10)
			cfg := quick()
			cfg.OnQuarantine = func(_ context.Context, q outbox.Quarantined) { reported <- q }
			relay := b.relay(t, p, cfg)

			b.awaitStates(t, "bad", "quarantined pending")
			b.awaitStates(t, "good", "published")
			q := <-reported
			require.Equal(t, int64(1), q.Message.Version)
			require.Equal(t, 1, q.Attempts)
			require.ErrorIs(t, q.Err, errNo)
			testkit.Await(t, "the count of the sent event", func() bool { return relay.Stats().Kinds["order"].Sent > 0 })
			require.Equal(t, outbox.KindStats{Sent: 1, Failed: 1, Quarantined: 1}, relay.Stats().Kinds["order"])

			broken.Store(false)
			b.exec(t, tt.decide)
			b.awaitStates(t, "bad", tt.want)
			require.Len(t, p.messages(), 1+tt.sent)
			require.Empty(t, reported, "OnQuarantine is called once")
		})
	}
}

// With Continue, the aggregate proceeds without the quarantined event.
func TestRelay_QuarantineContinue(t *testing.T) {
	t.Parallel()

	b := setup(t)
	p := &recorder{ordered: true, answer: func(_ context.Context, m *handler.Message) error {
		if m.Version == 1 {
			return handler.Permanent(errNo)
		}
		return nil
	}}
	b.write(t, order("1", 1), order("1", 2), order("1", 3))
	cfg := quick()
	cfg.Quarantine = outbox.Continue
	b.relay(t, p, cfg)

	b.awaitStates(t, "1", "quarantined published published")
}

// MaxAge counts from the first failed attempt, and only a failed attempt causes
// quarantine.
func TestRelay_MaxAge(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var broken atomic.Bool
	broken.Store(true)
	p := &recorder{ordered: true, answer: refusing("bad", &broken, errNo)}
	b.write(t, order("bad", 1))
	b.exec(t, `UPDATE semel.outbox SET created_at = clock_timestamp() - interval '30 days'`)
	cfg := quick()
	cfg.MaxAge = time.Hour
	b.relay(t, p, cfg)

	testkit.Await(t, "more than three attempts", func() bool { return query[int](t, b, `SELECT attempts FROM semel.outbox`) > 3 })
	require.True(t, query[bool](t, b, `SELECT quarantined_at IS NULL FROM semel.outbox`), "the age counts from the first failure")

	b.exec(t, `UPDATE semel.outbox SET first_failed_at = first_failed_at - interval '1 hour'`)
	b.awaitStates(t, "bad", "quarantined")
}

func TestRelay_Validate(t *testing.T) {
	t.Parallel()

	b := setup(t)
	p := &recorder{ordered: true}
	b.write(t, order("1", 1), order("1", 2), order("2", 1))
	cfg := quick()
	cfg.Validate = func(m *handler.Message) error {
		if string(m.Key) == "1" && m.Version == 1 {
			return handler.Permanent(errors.New("schema version 9 is not known"))
		}
		return nil
	}
	b.relay(t, p, cfg)

	b.awaitStates(t, "1", "quarantined pending")
	b.awaitStates(t, "2", "published")
	require.Equal(t, "schema version 9 is not known", query[string](t, b, `SELECT last_error FROM semel.outbox WHERE quarantined_at IS NOT NULL`))
	require.Len(t, p.messages(), 1)
}

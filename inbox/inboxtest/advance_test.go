package inboxtest_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/jobs"
	"github.com/semel-go/semel/schema"
)

const day = 24 * time.Hour

func (b *testBundle) setTimerIn(t *testing.T, schemaName, consumer string, timer inbox.Timer) {
	t.Helper()
	require.NoError(t, pgx.BeginFunc(t.Context(), b.db.Pool, func(tx pgx.Tx) error {
		return inbox.NewTimers(schemaName, consumer).Set(t.Context(), tx, timer)
	}))
}

// A reminder adds the next one for two days later, and another consumer has a timer between two of them. They run in
// the order of their times, and none runs early. The clock of a schedule stays in the present.
func TestAdvance_RunsJobsInOrder(t *testing.T) {
	t.Parallel()

	b := setup(t)
	queue := jobs.NewQueue("dunning", inbox.Config{})
	remind := jobs.Define(queue, "remind", jobs.Spec[int]{ID: strconv.Itoa})
	record := func(ctx context.Context, tx pgx.Tx, n int, _ *handler.Message) error {
		_, err := tx.Exec(ctx, insert, n)
		return err
	}
	dunning := queue.Consumer(remind.Handle(func(ctx context.Context, tx pgx.Tx, n int, msg *handler.Message) error {
		_, err := remind.After(2*day).Add(ctx, tx, n+1)
		return errors.Join(err, record(ctx, tx, n, msg))
	}))
	reports := semel.Consumer{Name: "reports", Handler: handler.JSON(record)}
	b.setTimerIn(t, "", "dunning", inbox.Timer{ID: "remind:1", Type: "remind", Payload: []byte("1")})
	b.setTimerIn(t, "", "reports", inbox.Timer{ID: "report", Payload: []byte("99"), After: 3 * day})
	b.setTimerIn(t, "", "cron", inbox.Timer{Name: producers.Clock, After: time.Hour})
	const entries = `SELECT amount FROM entries ORDER BY id`

	inboxtest.Advance(t, b.db, 0, reports, dunning)
	require.Equal(t, "1", b.text(t, entries))

	inboxtest.Advance(t, b.db, 2*day-time.Hour, reports, dunning)
	require.Equal(t, "1", b.text(t, entries))

	inboxtest.Advance(t, b.db, 2*day+time.Hour, reports, dunning)
	require.Equal(t, "1 2 99 3", b.text(t, entries))
	require.Equal(t, "scheduled", b.text(t, `SELECT state FROM semel.stored WHERE consumer = 'cron'`))
}

// A job is added for a misspelt consumer, or in a schema that the test has forgotten. The test fails once that job is due.
func TestAdvance_ConsumerNotGiven(t *testing.T) {
	t.Parallel()

	b := setup(t)
	mail := semel.Consumer{Name: "mail", Handler: handler.Skip}
	failureAfter := func(d time.Duration) string {
		return failureOf(t, func(t testing.TB) { inboxtest.Advance(t, b.db, d, mail) })
	}
	b.setTimerIn(t, "", "mial", inbox.Timer{ID: "welcome", After: day})

	require.Empty(t, failureAfter(time.Hour))
	require.Contains(t, failureAfter(day), `message "welcome" of consumer "mial"`)

	_, err := b.db.Pool.Exec(t.Context(), `DELETE FROM semel.timers`)
	require.NoError(t, err)
	_, err = schema.Up(t.Context(), b.db.Pool, "acme", 0)
	require.NoError(t, err)
	b.setTimerIn(t, "acme", "mail", inbox.Timer{ID: "welcome", After: day})
	require.Contains(t, failureAfter(day), `is due in schema "acme"`)

	require.Contains(t, failureAfter(-day), "cannot go back")
	require.Contains(t, failureOf(t, func(t testing.TB) { inboxtest.Advance(t, &inboxtest.DB{Pool: b.db.Pool}, day, mail) }), "must come from Database")
}

// cleanups lets a test see the failures of the functions that run at the end of another.
type cleanups struct {
	testing.TB
	registered []func()
}

func (c *cleanups) Cleanup(f func()) { c.registered = append(c.registered, f) }

// A dead letter fails the test unless it is expected, or is older than the call. An expected one must happen.
func TestAdvance_DeadLetters(t *testing.T) {
	t.Parallel()

	b := setup(t)
	broken := semel.Consumer{Name: "charges", Handler: func(context.Context, pgx.Tx, *handler.Message) error {
		return handler.Permanent(errors.New("no such card"))
	}}
	failureWith := func(timer inbox.Timer, expected ...string) string {
		timer.After = day
		b.setTimerIn(t, "", "charges", timer)
		return failureOf(t, func(t testing.TB) {
			inner := &cleanups{TB: t}
			for _, id := range expected {
				inboxtest.ExpectDeadLetter(inner, b.db, broken, id)
			}
			inboxtest.Advance(inner, b.db, day, broken)
			for _, cleanup := range slices.Backward(inner.registered) {
				cleanup()
			}
		})
	}

	failure := failureWith(inbox.Timer{ID: "charge:1"})
	require.Contains(t, failure, `message "charge:1" of consumer "charges" has become a dead letter`)
	require.Contains(t, failure, "no such card")

	require.Empty(t, failureWith(inbox.Timer{ID: "charge:2"}, "charge:2"))
	require.Empty(t, failureWith(inbox.Timer{Name: "renew"}, "renew"))
	require.Contains(t, failureWith(inbox.Timer{ID: "charge:3"}, "charge:3", "charge:4"), `"charge:4" of consumer "charges" was expected`)
	require.Contains(t, failureWith(inbox.Timer{ID: "charge:5"}, "charge:6"), `"charge:5" of consumer "charges" has become`)
}

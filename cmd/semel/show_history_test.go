package main_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// reusedInvoice returns a service that has handled an invoice with a call. A second invoice under the same id is
// dead letter 1, and its replay has lost the response of its call.
func reusedInvoice(t *testing.T) *consoletest.Service {
	t.Helper()
	s := consoletest.New(t, nil)
	s.Fixed.Store(true)
	for i := range 2 {
		msg := consoletest.Order(1)
		msg.Type, msg.Payload = "invoice.requested", fmt.Appendf(nil, `{"secret": %d}`, i)
		_, err := s.Inbox.Process(t.Context(), msg)
		require.NoError(t, err)
	}
	s.Fixed.Store(false)
	outcome, err := s.Inbox.Replay(t.Context(), 1)
	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	s.Fixed.Store(true)
	s.Exec(t, `UPDATE calls SET deadline = now()`)
	return s
}

// The id that an operator sees leads to the call of a replayed mismatch, and that call to its dead letter. The
// history has both messages, and no time for the first handling, because the replay has overwritten it.
func TestShow_ReplayedMismatch(t *testing.T) {
	t.Parallel()

	s := reusedInvoice(t)
	operator := asRole(t, s.DB, "-operator")
	require.Contains(t, mustRun(t, operator, "calls", "list"), "1 open")

	require.Contains(t, mustRun(t, s.DB, "calls", "resolve", "-consumer", "shipping", "-not-done", "-yes", "evt-1"), "semel dlq replay 1 -yes")
	_, err := s.Inbox.Replay(t.Context(), 1)
	require.NoError(t, err)

	text := mustRun(t, operator, "show", "evt-1")
	require.Regexp(t, `(?s)^message evt-1 at "shipping": processed\n.*call create-invoice: done\n +time not stored +processed\n.*`+
		`message evt-1 \(different content\) at "shipping": processed\n.*create-invoice: not-done\n.*Z  processed\n.*call create-invoice is done, attempts 2`, text)
	asJSON := mustRun(t, operator, "show", "evt-1", "-json")
	require.Contains(t, asJSON, `"mismatch": true`)
	require.NotContains(t, text+asJSON, "secret")
}

// Both messages of an id have an unknown call of the same step. The id alone decides neither.
func TestCallsResolve_TwoMessagesWithOneID(t *testing.T) {
	t.Parallel()

	s := reusedInvoice(t)
	s.Exec(t, `UPDATE calls SET state = 4`)
	var first string
	require.NoError(t, s.Pool.QueryRow(t.Context(), `SELECT message_id('evt-1')::text`).Scan(&first))

	refused := semel(t, s.URL, "calls", "resolve", "-schema", s.Schema, "-consumer", "shipping", "-done", "-yes", "evt-1")

	require.Equal(t, 2, refused.code)
	require.Contains(t, refused.stderr, first)
	mustRun(t, s.DB, "calls", "resolve", "-consumer", "shipping", "-done", "-yes", first)
	require.EqualValues(t, 1, s.Count(t, `SELECT count(*) FROM calls WHERE (state = 2) = (message_id = $1) AND state = 4`, first))
	require.EqualValues(t, 1, s.Count(t, `SELECT count(*) FROM calls WHERE state = 2`))
}

// The history keeps the error of a retried event, and says that a paused consumer will not make its next attempt.
func TestShow_RetriedEventAndPausedConsumer(t *testing.T) {
	t.Parallel()

	s := consoletest.New(t, nil)
	id := s.Quarantine(t, "order-1", "record too large")
	s.Delay(t, 1, 1, "no carrier for %s")
	s.Exec(t, `UPDATE consumers SET paused_at = now()`)
	mustRun(t, s.DB, "outbox", "retry", "-yes", id)
	s.Exec(t, `UPDATE outbox SET published_at = now()`)

	text := mustRun(t, asRole(t, s.DB, "-operator"), "show", "order-1")

	require.Regexp(t, `next attempt at .*, but the consumer is paused\n`, text)
	require.Regexp(t, `written\n +time not stored +1 failed attempt.*: record too large\n.*retry_event by .*\n.*published`, text)
}

// Order 42 and customer 42 have nothing in common but their number.
func TestShow_AggregatesWithOneID(t *testing.T) {
	t.Parallel()

	s := consoletest.New(t, nil)
	s.Quarantine(t, "42", "message too large")
	s.Exec(t, `UPDATE outbox SET aggregatetype = 'customer' WHERE quarantined_at IS NULL`)

	require.Contains(t, mustRun(t, s.DB, "show", "42"), "Several aggregates have this id. Choose one with -aggregate-type: customer, order")

	one := mustRun(t, s.DB, "show", "-aggregate-type", "customer", "42")
	require.Contains(t, one, "aggregate customer 42")
	require.NotContains(t, one, "quarantined")
}

// An operator starts an extra run of a schedule, which fails. The command that the report names shows that
// failure, and nothing of another schedule.
func TestShow_ExtraRunOfASchedule(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := consoletest.NewSchedules(t)
	report := mustRun(t, s.DB, "inbox", "run-now", "-consumer", "fees", "semel.schedule", "-yes")
	s.Await(t, 1, `SELECT count(*) FROM dead_letters`)

	_, id, found := strings.Cut(report, "extra run: semel show '")
	require.True(t, found, report)
	id, _, _ = strings.Cut(id, "'")
	shown := mustRun(t, s.DB, "show", id)
	require.Regexp(t, `(?s)started the extra run fees@.*message fees@\S+ at "fees": dead`, shown)
	require.NotContains(t, shown, "payouts")
}

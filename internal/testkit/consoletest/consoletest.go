// Package consoletest prepares dead letters, events and calls for the tests of
// the console, with a real consumer.
package consoletest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/outbox"
)

// Deadline bounds each wait of a test.
const Deadline = testkit.Timeout

// Service is the consumer "shipping" in a schema of its own. Its handler writes
// each message to the table effects.
type Service struct {
	*pgtest.DB
	Inbox *inbox.Inbox

	// Fixed makes the handler and the provider succeed. Without it, only
	// payloads that contain "corrected" are handled.
	Fixed atomic.Bool

	// Answers makes only the provider succeed. Requests counts the requests that it has got.
	Answers  atomic.Bool
	Requests atomic.Int64
}

// New returns a service whose worker does not run yet.
func New(t *testing.T, codec handler.Codec) *Service {
	t.Helper()
	s := &Service{DB: pgtest.New(t)}
	s.Exec(t, `CREATE TABLE effects (id bytea, payload bytea)`)
	quiet := slog.New(slog.DiscardHandler)
	ledger, err := calls.New(s.Pool, calls.Config{Schema: s.Schema, Logger: quiet})
	require.NoError(t, err)
	s.Inbox, err = inbox.New(s.Pool, "shipping", s.handle, inbox.Config{
		Schema: s.Schema, Logger: quiet, Codec: codec, Workers: 2, QuickDelay: time.Millisecond, Retry: inbox.Retry{Attempts: 3},
		Prepare: func(ctx context.Context, msg *handler.Message) error {
			if msg.Type != invoice {
				return nil
			}
			_, err := ledger.Do(ctx, msg, "create-invoice", s.call, calls.Options{KeyTTL: calls.NoKeys})
			return err
		},
	})
	require.NoError(t, err)
	return s
}

const invoice = "invoice.requested"

func (s *Service) call(context.Context, string) ([]byte, error) {
	s.Requests.Add(1)
	if s.Fixed.Load() || s.Answers.Load() {
		return []byte("created"), nil
	}
	return nil, errors.New("connection reset by peer")
}

// handle fails with the message's header "error", or with a fixed text.
func (s *Service) handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	if !s.Fixed.Load() && !bytes.Contains(msg.Payload, []byte("corrected")) {
		if text, ok := msg.Headers.First("error"); ok {
			return errors.New(string(text))
		}
		return fmt.Errorf("no carrier for %s", msg.Key)
	}
	_, err := tx.Exec(ctx, `INSERT INTO effects VALUES ($1, $2)`, []byte(msg.ID), msg.Payload)
	return err
}

// Work runs the worker until the test ends.
func (s *Service) Work(t *testing.T) {
	t.Helper()
	ended := make(chan error, 1)
	go func() { ended <- s.Inbox.Work(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })
}

// Order returns the message of order n.
func Order(n int) *handler.Message {
	return &handler.Message{
		ID: fmt.Sprintf("evt-%d", n), Type: "order.paid", Key: fmt.Appendf(nil, "order-%d", n),
		Payload: fmt.Appendf(nil, `{"card": "secret-%d"}`, n),
	}
}

// Kill makes a message a dead letter and returns the letter's id.
func (s *Service) Kill(t *testing.T, msg *handler.Message) int64 {
	t.Helper()
	outcome, err := s.Inbox.Process(t.Context(), msg)
	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	return s.Count(t, `SELECT max(id) FROM dead_letters`)
}

// KillOrders makes the orders from first to last dead letters of one cause.
func (s *Service) KillOrders(t *testing.T, first, last int) {
	t.Helper()
	for n := first; n <= last; n++ {
		s.Kill(t, Order(n))
	}
}

// Delay stores the orders from first to last as messages that wait for a retry. In the error, %s is the key.
func (s *Service) Delay(t *testing.T, first, last int, errorFormat string) {
	t.Helper()
	for n := first; n <= last; n++ {
		msg := Order(n)
		_, err := s.Inbox.Store(t.Context(), msg)
		require.NoError(t, err)
		s.Exec(t, `UPDATE inbox_messages SET attempts = 1, errors = ARRAY[$2], first_failed_at = now() - interval '20 minutes',
			last_failed_at = now(), ready_at = now() + interval '2 hours' + seq * interval '1 second' WHERE message_text = $1`, msg.ID, fmt.Sprintf(errorFormat, msg.Key))
	}
}

// Quarantine writes an event in quarantine and one behind it. It returns the id
// of the first.
func (s *Service) Quarantine(t *testing.T, aggregate, reason string) string {
	t.Helper()
	event := outbox.Event{ID: outbox.NewID(), AggregateType: "order", AggregateID: aggregate, Type: "OrderPacked", Payload: []byte("secret")}
	next := event
	next.ID = outbox.NewID()
	require.NoError(t, pgx.BeginFunc(t.Context(), s.Pool, func(tx pgx.Tx) error {
		return outbox.NewWriter(s.Schema).Write(t.Context(), tx, event, next)
	}))
	s.Exec(t, `UPDATE outbox SET quarantined_at = now(), attempts = 1, last_error = $2 WHERE id = $1`, event.ID, reason)
	return event.ID
}

// LoseAnswer makes a call with an unknown outcome for order n, whose deadline
// has passed.
func (s *Service) LoseAnswer(t *testing.T, n int) {
	t.Helper()
	msg := Order(n)
	msg.Type = invoice
	s.Kill(t, msg)
	s.Exec(t, `UPDATE calls SET deadline = now()`)
}

// FailAfterCall makes order n a dead letter whose call the provider has answered with "created".
func (s *Service) FailAfterCall(t *testing.T, n int) {
	t.Helper()
	msg := Order(n)
	msg.Type = invoice
	s.Answers.Store(true)
	s.Kill(t, msg)
}

// Exec runs a statement in the schema.
func (s *Service) Exec(t *testing.T, sql string, args ...any) {
	t.Helper()
	_, err := s.Pool.Exec(t.Context(), sql, args...)
	require.NoError(t, err)
}

// Count returns the number that a query selects.
func (s *Service) Count(t *testing.T, sql string, args ...any) (n int64) {
	t.Helper()
	require.NoError(t, s.Pool.QueryRow(t.Context(), sql, args...).Scan(&n))
	return n
}

// Await waits until a query selects want.
func (s *Service) Await(t *testing.T, want int64, sql string) {
	t.Helper()
	testkit.Await(t, fmt.Sprintf("the result %d of %s", want, sql), func() bool {
		var n int64
		return s.Pool.QueryRow(t.Context(), sql).Scan(&n) == nil && n == want
	})
}

// Authorize takes the operator from the first segment of the path. "guest" has
// no rights, "viewer" may only view, and "decider" sees no payloads.
func Authorize(r *http.Request) console.Access {
	name, _, _ := strings.Cut(strings.TrimPrefix(r.RequestURI, "/"), "/")
	return console.Access{Name: name, View: name != "guest", Decide: name != "viewer", Payloads: name != "viewer" && name != "decider"}
}

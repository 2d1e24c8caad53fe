package repotest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/idempotency"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// bothHandlers returns a handler that calls With for both repositories, and then step.
func bothHandlers(a, b Repository, step Step) handler.Func {
	return around(a, b.Handler(step))
}

// around is a middleware that calls With for r.
func around(r Repository, next handler.Func) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		return r.Handler(func(ctx context.Context) error { return next(ctx, tx, msg) })(ctx, tx, msg)
	}
}

type order struct{}

func (order) Validate() error { return nil }

// A prepare function runs outside any transaction, so its repositories use their pool. But if
// middleware has called With, its context has the ended transaction of the first pass.
func testPrepared(t *testing.T, s *Shop) {
	prepared := func(prepare Step) handler.Func {
		return handler.Prepared(
			func(ctx context.Context, _ order, _ *handler.Message) (string, error) { return "b", prepare(ctx) },
			func(ctx context.Context, tx pgx.Tx, _ order, result string, msg *handler.Message) error {
				return s.Handler(s.Add(result))(ctx, tx, msg)
			})
	}
	prepare := s.Transaction(s.Add("a"))

	require.Empty(t, s.Handle(t, prepared(prepare)))
	require.Equal(t, "ab", s.TakeRows(t))

	require.Regexp(t, errEnded, s.Handle(t, around(s.Repository, prepared(prepare))))
	require.Empty(t, s.TakeRows(t))

	require.Empty(t, s.Handle(t, around(s.Repository, prepared(s.outside(prepare)))))
	require.Equal(t, "ab", s.TakeRows(t))
}

// Messages share a transaction. A failed Run undoes only its own writes, and the context of an earlier message is dead.
func testBatches(t *testing.T, s *Shop) {
	s.config.MaxBatch = 10
	process := func(h handler.Func, ids ...string) {
		in, err := inbox.New(s.DB.Pool, "shipping", h, s.config)
		require.NoError(t, err)
		msgs := make([]*handler.Message, len(ids))
		for i, id := range ids {
			msgs[i] = &handler.Message{ID: id}
		}
		_, err = in.ProcessBatch(t.Context(), msgs)
		require.NoError(t, err)
	}

	var earlier context.Context
	transactions := map[string]bool{}
	process(s.Handler(func(ctx context.Context) error {
		if earlier != nil {
			requireRefused(earlier, t, s.Repository, errEnded)
		}
		id, err := s.Text(ctx, `SELECT pg_current_xact_id()::text`)
		transactions[id] = true
		return errors.Join(err, InOrder(keep(&earlier), s.Transaction(s.Add("a")))(ctx))
	}), "1", "2", "3")
	require.Equal(t, "aaa", s.TakeRows(t))
	require.Len(t, transactions, 1)

	process(s.Handler(InOrder(s.Add("a"), Failing(s.Transaction(s.Add("b"), Refuse)))), "4", "5", "6")
	require.Equal(t, "aaa", s.TakeRows(t))

	process(handler.Batch(func(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) error {
		return s.Handler(InOrder(s.Add(fmt.Sprint(len(msgs))), Failing(s.Transaction(s.Add("b"), Refuse))))(ctx, tx, nil)
	}), "7", "8", "9")
	require.Equal(t, "3", s.TakeRows(t))

	// One message ignores a refusal. It commits nothing, and its neighbours commit once.
	process(func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID == "y" {
			_ = s.Insert(ctx, "refused")
		}
		return s.Handler(s.Add(msg.ID))(ctx, tx, msg)
	}, "x", "y", "z")
	require.ElementsMatch(t, []rune("xz"), []rune(s.TakeRows(t)))

	process(handler.Batch(func(ctx context.Context, tx pgx.Tx, _ []*handler.Message) error {
		requireRefused(ctx, t, s.Repository, errNoWith)
		return s.Handler(s.Add("a"))(ctx, tx, nil)
	}), "10", "11")
	require.Empty(t, s.TakeRows(t))
}

// The writes of a repository commit with the response of an HTTP handler, and a repeat adds none.
func testIdempotency(t *testing.T, s *Shop) {
	keys, err := idempotency.New(s.DB.Pool, "shop", idempotency.Config{
		Schema: s.DB.Schema, Logger: s.config.Logger, Scope: func(*http.Request) string { return "account" },
	})
	require.NoError(t, err)
	post := func(key string, h handler.Func) int {
		request, answer := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil), httptest.NewRecorder()
		request.Header.Set("Idempotency-Key", key)
		keys.Handler(func(_ http.ResponseWriter, r *http.Request, tx pgx.Tx) error { return h(r.Context(), tx, nil) }).ServeHTTP(answer, request)
		return answer.Code
	}
	var kept context.Context
	work := InOrder(keep(&kept), s.Transaction(s.Add("a")), Failing(s.Transaction(s.Add("b"), Refuse)))

	require.Equal(t, http.StatusInternalServerError, post("1", plain(work)))
	require.Equal(t, http.StatusInternalServerError, post("1", plain(Failing(s.Add("a")))), "it ignores the refusal")
	require.Equal(t, http.StatusInternalServerError, post("1", s.Handler(InOrder(work, Refuse))))
	require.Empty(t, s.TakeRows(t))

	require.Equal(t, http.StatusOK, post("1", s.Handler(work)))
	require.Equal(t, http.StatusOK, post("1", s.Handler(work)))
	requireRefused(kept, t, s.Repository, errEnded)
	require.Equal(t, "a", s.TakeRows(t))
}

// findings records the mistake that Check reports.
type findings struct {
	testing.TB
	text string
}

func (f *findings) Errorf(format string, args ...any) { f.text += fmt.Sprintf(format, args...) }

// A repository passes inboxtest.Check, which finds each write that still reaches the pool.
func testCheck(t *testing.T, open Open) {
	t.Helper()
	services.Slow(t)
	db := inboxtest.DatabaseOn(t, services.Postgres(t), tables)
	r := open(t, db.Pool)
	check := func(last Step) string {
		found := &findings{TB: t}
		inboxtest.Check(found, db, r.Handler(InOrder(r.Transaction(r.Add("a")), last)),
			inboxtest.Messages(1, 2), inboxtest.Effect(`SELECT order_id FROM shipments`))
		return found.text
	}
	droppedContext := func(context.Context) error { return r.Insert(context.Background(), "b") }

	require.Empty(t, check(InOrder(Failing(r.Transaction(r.Add("b"), Refuse)), r.Add("refusal"))))
	require.Contains(t, check(r.outside(r.Add("b"))), "writes outside its transaction")
	require.Contains(t, check(droppedContext), "writes outside its transaction")
}

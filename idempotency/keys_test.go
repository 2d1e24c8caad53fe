package idempotency_test

import (
	"cmp"
	"database/sql"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/idempotency"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

func TestNew_Refused(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	_, err := idempotency.New(nil, "shop", idempotency.Config{Scope: accountOf})
	require.ErrorContains(t, err, "pool is nil")

	_, err = idempotency.New(b.Pool, " ", idempotency.Config{
		Schema: "a\x00", Retention: time.Hour, Timeout: -1, MaxConcurrent: -1, MaxBody: 1 << 30, MaxResponse: -1, MaxBuffered: 1,
	})
	for _, finding := range []string{"it is empty", "schema", "Scope", "Retention", "Timeout", "MaxConcurrent", "MaxBody is", "MaxResponse", "MaxBuffered"} {
		require.ErrorContains(t, err, finding)
	}
	keys := b.keys(t, idempotency.Config{})
	require.Panics(t, func() { keys.Handler(nil) })
	require.Panics(t, func() { keys.HandlerSQL(nil) })
}

// A repeat gets the first response. The order and its event exist once, the relay is woken
// once and after the commit, and operators see no consumer, record or call.
func TestHandler_Repeat(t *testing.T) {
	t.Parallel()

	event := outbox.Event{AggregateType: "order", AggregateID: "1", Type: "order.placed", Payload: []byte("{}")}
	tests := map[string]func(*idempotency.Keys, outbox.Writer) http.Handler{
		"Pgx": func(keys *idempotency.Keys, events outbox.Writer) http.Handler {
			return keys.Handler(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
				return errors.Join(events.Write(r.Context(), tx, event), placeOrder(w, r, tx))
			})
		},
		"SQL": func(keys *idempotency.Keys, events outbox.Writer) http.Handler {
			return keys.HandlerSQL(func(w http.ResponseWriter, r *http.Request, tx *sql.Tx) error {
				var n int
				err := tx.QueryRowContext(r.Context(), insertOrder).Scan(&n)
				return errors.Join(err, events.WriteSQL(r.Context(), tx, event), created(w, r, n))
			})
		},
	}
	for name, build := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			var seenByRelay []int
			events := outbox.NewWriter(b.Schema).AfterCommit(func() { seenByRelay = append(seenByRelay, b.count(t, "outbox")) })
			h := build(b.keys(t, idempotency.Config{}), events)

			first := post(h, "k")

			header := http.Header{"Content-Type": {"text/plain"}, "Location": {"/orders/1"}}
			require.Equal(t, answer{Status: 201, Header: header, Body: "order 1: a book"}, first)
			require.Equal(t, first.replayed(), post(h, "k"))
			require.Equal(t, 1, b.count(t, "orders"))
			require.Equal(t, 1, b.count(t, "outbox"))
			require.Equal(t, []int{1}, seenByRelay)
			require.Zero(t, b.count(t, "consumers")+b.count(t, "processed_messages")+b.count(t, "calls"))
			require.Empty(t, b.log.String())
		})
	}
}

func TestHandler_AnotherRequest(t *testing.T) {
	t.Parallel()

	b := setup(t)
	h := b.keys(t, idempotency.Config{}).Handler(placeOrder)
	first := post(h, "k")

	method, path, query, token := newRequest("k", "a book"), newRequest("k", "a book"), newRequest("k", "a book"), newRequest("k", "a book")
	method.Method = http.MethodPut
	path.RequestURI = "/v2/orders" // a router has stripped the prefix from the URL
	query.RequestURI, query.URL.RawQuery = "", "express=1"
	for _, r := range []*http.Request{method, path, query, newRequest("k", "a pen")} {
		a := serve(h, r)
		require.Equal(t, 422, a.Status)
		require.Equal(t, http.Header{"Content-Type": {"application/problem+json"}}, a.Header)
		require.NotContains(t, a.Body, "order 1")
	}
	token.Header.Set("Authorization", "Bearer renewed")
	require.Equal(t, first.replayed(), serve(h, token))
	require.Equal(t, 1, b.count(t, "orders"))
}

// Accounts and keys whose joined, trimmed or cleaned texts are equal still get their own responses.
func TestHandler_AccountsAreApart(t *testing.T) {
	t.Parallel()

	b := setup(t)
	h := b.keys(t, idempotency.Config{}).Handler(placeOrder)
	pairs := [][2]string{
		{"ann", "k"},
		{"bob", "k"},
		{"Ann", "k"},
		{"ann ", "k"},
		{"ann", "K"},
		{"an", "nk"},
		{"a/b", "c"},
		{"a", "b/c"},
		{"ann\x00", "k"},
		{"ann\xff", "k"},
		{"ann\xfe", "k"},
		{"ann\uFFFD", "k"},
		{`\x616e6e`, "k"},
		{strings.Repeat("a", 255), strings.Repeat("k", 255)},
	}
	for _, isRepeat := range []bool{false, true} {
		for i, pair := range pairs {
			r := newRequest(pair[1], "")
			r.Header.Set("Account", pair[0])
			a := serve(h, r)
			require.Equal(t, fmt.Sprintf("order %d: ", i+1), a.Body, "%q", pair)
			require.Equal(t, isRepeat, a.Replayed)
		}
	}

	other, err := idempotency.New(b.Pool, "billing", idempotency.Config{Scope: accountOf, Schema: b.Schema})
	require.NoError(t, err)
	require.Equal(t, "order 15: ", serve(other.Handler(placeOrder), newRequest("k", "")).Body, "another API has its own keys")
	require.Equal(t, "order 15: ", serve(other.Handler(placeOrder), newRequest("k", "")).Body)
	require.Equal(t, "order 1: ", serve(h, newRequest("k", "")).Body)
}

// A request fails after its insert. Nothing is kept, and the key then serves another request.
func TestHandler_Fails(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	errShop := errors.New("out of stock")
	respond := func(status int, err error) handlerFunc {
		return func(w http.ResponseWriter, _ *http.Request, _ pgx.Tx) error { w.WriteHeader(status); return err }
	}
	// ignoring runs statements, and ignores their errors.
	ignoring := func(statements ...string) handlerFunc {
		return func(_ http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
			for _, sql := range statements {
				_, _ = tx.Exec(r.Context(), sql)
			}
			return nil
		}
	}
	tests := []struct {
		name   string
		h      handlerFunc
		status int
		log    string
	}{
		{name: "Error", h: respond(201, errShop), status: 500, log: "out of stock"},
		{name: "Refusal", h: respond(400, errShop), status: 400},
		{name: "Own502", h: respond(502, nil), status: 502, log: "status 502"},
		{name: "Unavailable", h: respond(200, handler.Unavailable(errShop)), status: 503, log: "out of stock"},
		{name: "IgnoredFailure", h: ignoring(`SELECT 1/0`), status: 500, log: "ignored a failed statement"},
		{name: "CommitInSQL", h: ignoring(`COMMIT`, insertOrder), status: 500, log: "ended its transaction"},
		{name: "AnotherTransaction", h: ignoring(`ROLLBACK; BEGIN`, insertOrder), status: 500, log: "ended its transaction"},
		{name: "DeferredConstraint", h: ignoring(`INSERT INTO seats VALUES (1), (1)`), status: 500, log: "23505"},
		{name: "Terminated", h: ignoring(`SELECT pg_terminate_backend(pg_backend_pid())`), status: 503, log: "store the response"},
		{name: "Commit", status: 500, log: "do not call Commit", h: func(_ http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
			return tx.Commit(r.Context())
		}},
		{name: "WritesAfterRollback", status: 500, log: "ended its transaction", h: func(_ http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
			ctx, batch := r.Context(), &pgx.Batch{}
			nested, _ := tx.Begin(ctx)
			_, _ = tx.Exec(ctx, `ROLLBACK`)
			_, _ = nested.Exec(ctx, insertOrder)
			_ = tx.QueryRow(ctx, insertOrder).Scan(new(int))
			rows, _ := tx.Query(ctx, insertOrder)
			rows.Close()
			batch.Queue(insertOrder)
			_ = tx.SendBatch(ctx, batch).Close()
			_, _ = tx.CopyFrom(ctx, pgx.Identifier{"orders"}, []string{"item"}, pgx.CopyFromRows([][]any{{"book"}}))
			return nil
		}},
		{name: "OpenRows", status: 500, log: "left a query open", h: func(_ http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
			_, err := tx.Query(r.Context(), `SELECT 1`) //nolint:sqlclosecheck // the mistake under test
			return err
		}},
		{name: "LargeBody", status: 500, log: "MaxResponse is 100", h: func(w http.ResponseWriter, _ *http.Request, _ pgx.Tx) error {
			_, _ = w.Write(make([]byte, 101))
			return nil
		}},
		{name: "LargeHeader", status: 500, log: "MaxResponse is 100", h: func(w http.ResponseWriter, _ *http.Request, _ pgx.Tx) error {
			w.Header().Set("Link", strings.Repeat("x", 97))
			return nil
		}},
		{name: "Panic", h: func(http.ResponseWriter, *http.Request, pgx.Tx) error { panic("bug") }},
		{name: "InvalidStatus", h: respond(42, nil)},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.exec(t, `CREATE TABLE seats (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)`)
			keys := b.keys(t, idempotency.Config{MaxResponse: 100, MaxConcurrent: 1})
			failing := keys.Handler(afterInsert(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
				handler.CauseFrom(r.Context()).AfterCommit(func() { t.Error("AfterCommit ran without a commit") })
				return tt.h(w, r, tx)
			}))

			if tt.status == 0 {
				require.Panics(t, func() { serve(failing, newRequest("k", "secret")) })
			} else {
				a := serve(failing, newRequest("k", "secret"))
				require.Equal(t, tt.status, a.Status, b.log.String())
				require.NotContains(t, a.Body, "out of stock")
			}

			require.Equal(t, tt.log != "", b.log.Has("ERROR", tt.log), b.log.String())
			require.NotContains(t, b.log.String(), "secret")
			require.Zero(t, b.count(t, "orders")+b.count(t, "responses"))
			require.Equal(t, 201, repeat(t, keys.Handler(placeOrder), "k").Status)
			require.Equal(t, 1, b.count(t, "orders"))
		})
	}
}

// A declined card is a result: the handler returns nil, and its 402 is kept. The rollback of its
// savepoint also drops the callback that belongs to it.
func TestHandler_StoredRefusal(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var ran []string
	h := b.keys(t, idempotency.Config{}).Handler(afterInsert(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
		for _, item := range []string{"kept", "undone"} {
			_ = pgx.BeginFunc(r.Context(), tx, func(tx pgx.Tx) error {
				handler.CauseFrom(r.Context()).AfterCommit(func() { ran = append(ran, item) })
				_, err := tx.Exec(r.Context(), `SELECT 1/$1::int`, cmp.Compare(item, "undone"))
				return err
			})
		}
		http.Error(w, "declined", http.StatusPaymentRequired)
		return nil
	}))

	first := post(h, "k")

	require.Equal(t, 402, first.Status)
	require.Equal(t, first.replayed(), post(h, "k"))
	require.Equal(t, 1, b.count(t, "orders"))
	require.Equal(t, []string{"kept"}, ran)
}

// No table has the text of a response. While the codec fails, no request takes effect, and
// no repeat runs the handler.
func TestHandler_Codec(t *testing.T) {
	t.Parallel()

	b := setup(t)
	codec := codectest.New("k1")
	plain := b.keys(t, idempotency.Config{}).Handler(placeOrder)
	h := b.keys(t, idempotency.Config{Codec: codec}).Handler(placeOrder)
	old, first := post(plain, "old"), post(h, "k")

	require.Equal(t, []string{"responses"}, codectest.TablesWith(t, b.Pool, b.Schema, "order 1"))
	require.Empty(t, codectest.TablesWith(t, b.Pool, b.Schema, "order 2"))
	require.Empty(t, codectest.TablesWith(t, b.Pool, b.Schema, "/orders/2"))
	require.Equal(t, 1, b.count(t, "responses WHERE response_codec = 'k1'"))
	require.Equal(t, old.replayed(), post(h, "old"))
	require.Equal(t, 500, post(plain, "k").Status)

	codec.Fail(handler.Unavailable(errors.New("the vault is sealed")))
	require.Equal(t, 503, post(h, "k").Status)
	require.Equal(t, 503, post(h, "new").Status)
	codec.Fail(nil)
	codec.Add("k2")

	require.Equal(t, first.replayed(), post(h, "k"))
	require.Equal(t, 2, b.count(t, "orders"))
}

func TestHandler_DamagedResponse(t *testing.T) {
	t.Parallel()

	b := setup(t)
	h := b.keys(t, idempotency.Config{}).Handler(placeOrder)
	for i, damage := range []string{`response = NULL`, `response = 'secret'`, `status = NULL`, `status = 1000`} {
		key := fmt.Sprint(i)
		post(h, key)
		b.exec(t, `UPDATE responses SET `+damage)

		require.Equal(t, 500, post(h, key).Status, damage)
		require.Equal(t, i+1, b.count(t, "orders"))
	}
	require.Len(t, b.log.Lines("damaged"), 4)
	require.NotContains(t, b.log.String(), "secret")
}

package idempotency

import (
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/semaphore"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

//go:embed queries/*.sql
var queryFiles embed.FS

// Keys holds the idempotency keys of one API, for all of its routes. Create it with [New].
// It is safe for concurrent use.
type Keys struct {
	api     string
	cfg     Config
	log     *slog.Logger
	pool    *primary.Pool
	sql     sqlfiles.Set     // returns the statement of a file in queries/
	barrier *durable.Barrier // waits until a synchronous standby has a commit

	warnings warnings
	requests control.Requests // counts the requests by outcome, for the metrics

	memory  memory   // enforces Config.MaxBuffered
	permits *permits // enforces Config.MaxConcurrent
	trials  trials   // lets one request at a time claim its key, after a claim has timed out

	// shared limits the connections that these requests and the consumers of a semel.Service hold together.
	// It is nil until a service with the same pool calls Run.
	shared atomic.Pointer[semaphore.Weighted]
}

// New returns the keys of the API with this name, which follows the rules for a consumer's name.
// All processes of an API use the same name, and a renamed API recognises no earlier key.
//
// New does no I/O, and reports all invalid settings together. The pool stays the caller's.
func New(pool *pgxpool.Pool, api string, cfg Config) (*Keys, error) {
	if pool == nil {
		return nil, fmt.Errorf("set up idempotency for %.64q: pool is nil", api)
	}
	cfg = cfg.withDefaults()
	if err := errors.Join(dedup.CheckConsumer(api), cfg.validate()); err != nil {
		return nil, fmt.Errorf("set up idempotency for %.64q: %w", api, err)
	}

	// The limit of concurrent requests assumes that all connections of the pool are usable. If a service
	// shares the pool, Run may lower that limit.
	maxConns := int(pool.Config().MaxConns)
	log := cfg.Logger.With(slog.String("api", api))
	return &Keys{
		api: api, cfg: cfg, log: log, warnings: warnings{log: log}, requests: control.Requests{API: api},
		pool: primary.Watch(pool), sql: sqlfiles.Load(queryFiles, cfg.Schema),
		barrier: durable.NewBarrier(pool, endTimeout),
		memory:  memory{limit: cfg.MaxBuffered, byAccount: map[string]int{}},
		permits: newPermits(cfg.concurrency(maxConns, maxConns)),
		trials:  trials{turn: semaphore.NewWeighted(1)},
	}, nil
}

// handlerFunc is a handler of the application.
type handlerFunc = func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error

// Handler returns a handler whose requests take effect once for each key. Every request needs
// a key, whatever its method, unless [Config.AllowMissingKey] is set. It panics if h is nil.
//
// If h returns nil and its status is below 500, its writes through tx and its response commit.
// The response is sent afterwards. Otherwise nothing is kept, and the key is free again. The
// client then gets the response of h if its status is at least 400, or else 500 or 503. So h
// refuses an invalid request with a 400 and an error, and the client may correct it under the
// same key. A panic rolls back, and continues to the server.
//
// A temporary refusal rolls back like a 5xx, so that the client's repeat runs: 408, 425, 429,
// or any 4xx with Retry-After.
//
// # The request
//
// Each run of h gets its own copy of the request. The temporary files of a form that h parses
// are removed when the request ends.
//
// Outer middleware may parse a form, as a CSRF check does. Requests are then compared by the
// form's fields and files. Middleware that reads the body in any other way must restore it, or
// the request fails with 500. That check cannot notice a partial read, or a read of a body
// without Content-Length: only the remaining bytes are compared then.
//
// # The transaction
//
// tx has the pool's default isolation level. After a serialization failure or a deadlock, h
// runs again, up to 10 times in all. It also does if it has rolled back to a savepoint and ignored
// that error. If the client disconnects or [Config.Timeout] passes before h returns, the request's
// context ends and nothing is kept.
//
// If h still runs a second after Timeout, it is logged as stuck. Its connection is closed, which
// frees its key and its place for other requests. Its client gets a response only when h returns.
//
// h must not end tx, use it concurrently, or use it after returning. Commit and Rollback return an
// error, and a COMMIT in SQL fails. After a ROLLBACK in SQL, further writes would commit on their own. Two
// kinds of them cannot be prevented: those on tx.Conn(), and those in the same SQL string as the ROLLBACK.
//
// h must return the error of each statement. A statement can fail in pgx before it is sent, and the server
// then sees no reason to abort the transaction. If h ignores an error of the server, the client gets 500.
//
// If h changes the role, it must restore it. It should not wait for a second connection of
// the pool, because other handlers may hold them all.
//
// The request's context has a [handler.Cause] without a message. So [handler.Cause.AfterCommit] and
// outbox.Writer.AfterCommit run their functions after the commit of tx, as in a consumer.
//
// # The response
//
// w buffers the response, so h cannot flush, hijack, set deadlines, or send trailers or a 1xx status.
// Its headers start empty. Those of outer middleware are not stored, and h overrides them,
// except that Vary and Set-Cookie add up. Set-Cookie is sent with the first response only.
//
// h must respond through w. The writer of a framework's context would respond before the commit,
// and a repeat would get an empty 200. If h commits without writing to w, the log warns once
// for each route. Routes are told apart by [http.Request.Pattern]. The folder
// examples/integrations/routers has adapters for Gin and Echo.
func (k *Keys) Handler(h func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error) http.Handler {
	if h == nil {
		panic("idempotency: handler is nil")
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { k.serve(w, r, h) })
}

// HandlerSQL is [Keys.Handler] for database/sql. tx follows the rules of package [sqltx].
func (k *Keys) HandlerSQL(h func(w http.ResponseWriter, r *http.Request, tx *sql.Tx) error) http.Handler {
	if h == nil {
		panic("idempotency: handler is nil")
	}
	return k.Handler(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
		run := sqltx.Func(func(_ context.Context, tx *sql.Tx, _ *handler.Message) error { return h(w, r, tx) })
		return run(r.Context(), tx, nil)
	})
}

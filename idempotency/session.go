package idempotency

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

const (
	// watchdogGrace is the time in which a handler must return after its deadline.
	watchdogGrace = time.Second

	// cancelTimeout limits the request to cancel the statement of a stuck handler.
	cancelTimeout = time.Second
)

// session holds the resources of one [transaction] that other requests and consumers need too. open takes
// them in the order of the fields, and release gives them back. A field is zero while its resource is
// not held.
type session struct {
	keys *Keys
	req  *request

	hasPermit bool                // a permit under Config.MaxConcurrent
	isTrial   bool                // the turn of [trials]
	shared    *semaphore.Weighted // a permit of the semaphore that all handlers of a service share
	conn      *primary.Conn
}

// trials lets one request at a time try its claim, the insert of its key's row, after a claim has run out
// of time. This matters if several tenants, each with its own schema and [Keys], share a pool. If the table
// of one tenant is locked, its waiting requests would otherwise hold the shared permits and connections.
type trials struct {
	needed atomic.Bool         // the latest claim has run out of time
	turn   *semaphore.Weighted // has size 1; a request holds it until its claim has ended
}

// open waits for the permits and the connection. Call release also after an error.
func (s *session) open(ctx context.Context) (err error) {
	k := s.keys
	if err := k.permits.acquire(ctx, string(s.req.scope)); err != nil {
		return fmt.Errorf("wait for other handlers of the API: %w", err)
	}
	s.hasPermit = true
	if k.trials.needed.Load() {
		if err := k.trials.turn.Acquire(ctx, 1); err != nil {
			return databaseError("wait for the table of responses", err)
		}
		s.isTrial = true
	}
	// Requests and consumers together must not hold the whole pool. A consumer's
	// transaction may need a second connection while a request waits for its locks.
	if shared := k.shared.Load(); shared != nil {
		if err := shared.Acquire(ctx, 1); err != nil {
			return fmt.Errorf("wait for other handlers of the service: %w", err)
		}
		s.shared = shared
	}
	// reserved is the request's share of Config.MaxBuffered, which bounds bodies and responses together. start
	// refuses the request if other requests' responses have pushed the sum over a limit while this one waited.
	if err := s.req.reserved.start(); err != nil {
		return fmt.Errorf("account %q: %w", s.req.scope, err)
	}
	s.conn, err = k.pool.Acquire(ctx)
	if err != nil {
		return databaseError("connect", err)
	}
	return nil
}

// noteClaim turns [trials] on if the claim of the key has run out of time, and otherwise off.
func (s *session) noteClaim(ctx context.Context, err error) {
	s.keys.trials.needed.Store(err != nil && (ctx.Err() != nil || sqlstate.IsTimeout(err)))
	s.endTrial()
}

func (s *session) endTrial() {
	if s.isTrial {
		s.isTrial = false
		s.keys.trials.turn.Release(1)
	}
}

// release gives back all resources, and may be called repeatedly. err is the error of the transaction. If
// it says that the server is read-only, the connection is closed and not reused.
func (s *session) release(ctx context.Context, err error) {
	if s.conn != nil {
		s.conn.ReleaseAfter(ctx, err)
	}
	if s.shared != nil {
		s.shared.Release(1)
	}
	s.endTrial()
	if s.hasPermit {
		s.keys.permits.release(string(s.req.scope))
	}
	s.conn, s.shared, s.hasPermit = nil, nil, false
}

// watch abandons the session if user code outlasts the deadline of ctx. The caller must not use
// s until stop has returned.
//
// A consumer runs its handler in a separate goroutine, and can leave a stuck one behind. An HTTP handler
// must stay on its caller's goroutine. Routers reuse their context for another request as soon as
// ServeHTTP returns, and a stuck handler would still refer to that context.
func (s *session) watch(ctx context.Context) (stop func()) {
	deadline, _ := ctx.Deadline()
	route, abandoned := slog.String("route", routeOf(s.req.original)), make(chan struct{})
	watchdog := time.AfterFunc(time.Until(deadline)+watchdogGrace, func() {
		defer close(abandoned)
		s.abandon(ctx)
		s.req.count(&s.keys.requests.Failed)
		s.keys.log.ErrorContext(ctx, "handler is stuck: it ignores its cancelled context", route)
	})
	return func() {
		if !watchdog.Stop() { // the watchdog has fired, so wait until it no longer uses s
			<-abandoned
			s.keys.log.WarnContext(ctx, "stuck handler returned", route)
		}
	}
}

// abandon frees the resources of a stuck handler. It removes the connection from the pool, because the
// handler may still use it. Closing the socket makes the server roll back. A server process that waits for
// a lock would not notice the closed socket, so abandon also cancels the running statement.
func (s *session) abandon(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cancelTimeout)
	defer cancel()
	pg := s.conn.Hijack().PgConn()
	s.conn = nil
	_ = pg.CancelRequest(ctx)
	_ = pg.Conn().Close()
	s.release(ctx, nil)
}

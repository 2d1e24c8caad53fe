package primary

import (
	"context"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/semaphore"

	"github.com/semel-go/semel/internal/postgres/perpool"
	"github.com/semel-go/semel/internal/postgres/poolconfig"
)

// Purpose says what a spare connection is for. Each purpose has connections of its own, so that a statement
// which waits for a lock cannot delay a more urgent one.
type Purpose int

const (
	// Leases are the renewals of leases.
	Leases Purpose = iota

	// Checks are the start checks.
	Checks

	// Activity is the writes of activity.
	Activity

	// Probes are the questions to the server that read no table, and so never wait for a lock: whether it is
	// the primary, and which session holds a lock.
	Probes
)

// spareConns limits the spare connections of each purpose, for any number of consumers, relays and schemas.
// A schema must leave one of several to the other schemas, because its tables may be locked.
var spareConns = [...]int32{Leases: 2, Checks: 2, Activity: 3, Probes: 1}

// spareAfter is how long a caller waits for the pool before it also asks for a spare connection.
const spareAfter = 500 * time.Millisecond

// Spare is a small pool beside a user's pool, for the statements that must run even if that pool is busy.
// Its connections are temporary. They stay open while it has users, because a new session costs more than a
// short statement. It is safe for concurrent use.
type Spare struct {
	original *pgxpool.Pool
	size     int32

	mu      sync.Mutex // guards the fields below
	users   int
	pool    *pgxpool.Pool                  // pool is nil until a user needs a connection.
	schemas map[string]*semaphore.Weighted // the connections that each schema may hold
}

var spares [len(spareConns)]perpool.Shared[Spare]

// SpareOf returns the Spare that all parts on pool share for purpose. It does no I/O.
func SpareOf(pool *pgxpool.Pool, purpose Purpose) *Spare {
	return spares[purpose].Of(pool, func() *Spare {
		return &Spare{original: pool, size: spareConns[purpose], schemas: map[string]*semaphore.Weighted{}}
	})
}

// Acquire waits for a spare connection. It does not ask the user's pool.
func (s *Spare) Acquire(ctx context.Context, schema string) (*Conn, error) {
	limit := s.limitOf(schema)
	s.Enter()
	if err := limit.Acquire(ctx, 1); err != nil {
		s.Leave()
		return nil, err
	}
	leave := func() {
		limit.Release(1)
		s.Leave()
	}
	conn, err := s.connect(ctx)
	if err != nil {
		leave()
		return nil, err
	}
	return &Conn{acquired: conn, leaveSpare: leave}, nil
}

// AcquireAny returns a connection of the user's pool, or a spare one if that pool is busy.
// The pool's connection counts against no share.
func (s *Spare) AcquireAny(ctx context.Context, schema string) (conn *pgxpool.Conn, release func(), err error) {
	fromPool := func(ctx context.Context) (*Conn, error) {
		conn, err := s.original.Acquire(ctx)
		return &Conn{acquired: conn}, err
	}
	c, err := firstOf(ctx, fromPool, func(ctx context.Context) (*Conn, error) { return s.Acquire(ctx, schema) })
	if err != nil {
		return nil, nil, err
	}
	return c.acquired, c.Release, nil
}

// firstOf returns a connection of the pool or a spare one, whichever comes first.
// While it asks for a spare one, it keeps waiting for the pool too, because the spare may never come. The server
// may refuse a further connection, or statements that wait for a locked schema may be using the spare ones.
func firstOf(ctx context.Context, fromPool, fromSpare func(context.Context) (*Conn, error)) (*Conn, error) {
	ctx, stopWaiting := context.WithCancel(ctx)
	defer stopWaiting()

	// After spareAfter, the timer's goroutine asks for a spare connection. The first of the two waits that
	// ends with a connection cancels the other.
	result := make(chan *Conn, 1)
	ask := time.AfterFunc(spareAfter, func() {
		c, err := fromSpare(ctx)
		if err == nil {
			stopWaiting()
		}
		result <- c
	})
	pooled, err := fromPool(ctx)
	if ask.Stop() { // the timer has not fired, so nothing will arrive on result
		return pooled, err
	}
	stopWaiting()
	temporary := <-result
	if temporary == nil {
		return pooled, err
	}
	if err == nil { // both waits have got a connection
		pooled.Release()
	}
	return temporary, nil
}

// Enter adds a user, which keeps the connections open until it calls [Spare.Leave]. Acquire does that itself.
func (s *Spare) Enter() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.users++
}

// Leave removes a user. If that was the last one, it closes the connections.
func (s *Spare) Leave() {
	var unused *pgxpool.Pool
	s.mu.Lock()
	s.users--
	if s.users == 0 {
		unused, s.pool = s.pool, nil
	}
	s.mu.Unlock()
	if unused != nil {
		unused.Close()
	}
}

// Users returns the number of users that have not left.
func (s *Spare) Users() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.users
}

func (s *Spare) limitOf(schema string) *semaphore.Weighted {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.schemas[schema] == nil {
		s.schemas[schema] = semaphore.NewWeighted(int64(max(s.size-1, 1)))
	}
	return s.schemas[schema]
}

// connect returns a connection of the small pool, and creates that pool if necessary. Creating it does no I/O,
// so it can happen with mu held.
func (s *Spare) connect(ctx context.Context) (_ *pgxpool.Conn, err error) {
	s.mu.Lock()
	if s.pool == nil {
		s.pool, err = poolconfig.Open(ctx, s.original.Config(), s.size)
	}
	pool := s.pool
	s.mu.Unlock()
	if err != nil {
		return nil, err
	}
	return pool.Acquire(ctx)
}

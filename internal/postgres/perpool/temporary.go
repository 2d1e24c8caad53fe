package perpool

import (
	"context"
	"sync"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/postgres/poolconfig"
)

// Temporary is a few connections outside of a busy pool. They stay open while they have users,
// because a new session costs more than a short statement. It is safe for concurrent use.
type Temporary struct {
	original *pgxpool.Pool
	size     int32

	mu    sync.Mutex // guards the fields below
	users int
	pool  *pgxpool.Pool // pool is nil until a user needs a connection.
}

// NewTemporary returns up to size connections with the settings of a pool. It does no I/O.
func NewTemporary(original *pgxpool.Pool, size int32) *Temporary {
	return &Temporary{original: original, size: size}
}

// Enter adds a user, who must release its connection and then call [Temporary.Leave].
func (t *Temporary) Enter() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.users++
}

// Leave removes a user. If that was the last one, it closes the connections.
func (t *Temporary) Leave() {
	var unused *pgxpool.Pool
	t.mu.Lock()
	t.users--
	if t.users == 0 {
		unused, t.pool = t.pool, nil
	}
	t.mu.Unlock()
	if unused != nil {
		unused.Close()
	}
}

// Users returns the number of users that have not left.
func (t *Temporary) Users() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.users
}

// Acquire waits for a connection. The caller must have entered.
func (t *Temporary) Acquire(ctx context.Context) (*pgxpool.Conn, error) {
	pool, err := t.open(ctx)
	if err != nil {
		return nil, err
	}
	return pool.Acquire(ctx)
}

// open returns the pool of the temporary connections, and creates it if necessary. That does no I/O, so
// it can happen with mu held.
func (t *Temporary) open(ctx context.Context) (_ *pgxpool.Pool, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pool == nil {
		t.pool, err = poolconfig.Open(ctx, t.original.Config(), t.size)
	}
	return t.pool, err
}

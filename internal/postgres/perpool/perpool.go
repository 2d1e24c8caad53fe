// Package perpool lets all consumers and relays on one pool share a value, such as a connection.
//
// A process may run hundreds of these parts, with a schema for each tenant. The number of connections
// must not grow with the number of parts. Users create the parts one by one, so only the pool relates
// them.
package perpool

import (
	"runtime"
	"sync"
	"weak"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Shared holds one T for each pool. Its pointers are weak, so it keeps neither the pool nor the value
// alive: a value lasts as long as a part refers to it. The zero value is ready to use. It is safe for
// concurrent use.
type Shared[T any] struct {
	mu     sync.Mutex // guards values
	values map[weak.Pointer[pgxpool.Pool]]weak.Pointer[T]
}

// Of returns the value of pool. If there is none, it calls create, which must return at once.
func (s *Shared[T]) Of(pool *pgxpool.Pool, create func() *T) *T {
	if pool == nil {
		return create()
	}
	key := weak.Make(pool)
	s.mu.Lock()
	defer s.mu.Unlock()
	if value := s.values[key].Value(); value != nil {
		return value
	}
	if s.values == nil {
		s.values = make(map[weak.Pointer[pgxpool.Pool]]weak.Pointer[T])
	}
	value := create()
	s.values[key] = weak.Make(value)
	runtime.AddCleanup(value, s.forget, key)
	return value
}

// forget removes the entry of a value that the garbage collector has freed, unless the pool has a new one.
func (s *Shared[T]) forget(key weak.Pointer[pgxpool.Pool]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.values[key].Value() == nil {
		delete(s.values, key)
	}
}

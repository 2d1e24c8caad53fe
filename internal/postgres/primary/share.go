package primary

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

// A statement on a locked table holds its connection until its timeout. One schema has a dozen
// loops and any number of webhooks, so it would soon hold the whole pool. Therefore each of several
// schemas on a pool has a share: half of the connections, and fewer while its statements are slow.

const (
	// minShare is the smallest share. With two connections, one statement can run while another waits for
	// a lock. A service keeps the same number of connections free from handlers.
	minShare = 2

	// Each use of a connection that lasts for slowAfter shrinks the share by one.
	slowAfter = time.Second

	// restoreAfter is the number of quick uses in a row that restores the share. A busy schema reaches
	// that number right after a stall or a failover. A schema whose statements queue for a lock does not.
	restoreAfter = 100
)

// ShareOf returns the pool for the short statements of a schema. Once a second schema has asked,
// Acquire, Exec, Query, QueryRow and SendBatch of each returned pool keep to the share of its schema.
// ShareOf does no I/O.
//
// The holder of such a connection must not wait for a second connection. A handler sometimes needs
// one, so handlers use [Pool.Whole].
func (p *Pool) ShareOf(schema string) *Pool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.shares[schema] == nil {
		p.shares[schema] = sync.OnceValue(func() *share { return newShare(schema, int(p.Config().MaxConns)) })
		p.isShared.Store(len(p.shares) > 1)
	}
	return &Pool{Pool: p.Pool, common: p.common, share: p.shares[schema], schema: schema}
}

// Whole returns the pool without the limit of a share.
func (p *Pool) Whole() *Pool { return p.whole }

// IsLimited reports whether p is the share of one of several schemas.
func (p *Pool) IsLimited() bool { return p.share != nil && p.isShared.Load() }

// acquireInShare takes a place in the schema's share, and then a connection of the whole pool.
func (p *Pool) acquireInShare(ctx context.Context) (*Conn, error) {
	s := p.share()
	place, err := s.enter(ctx, p.forLeases)
	if err != nil {
		return nil, err
	}
	c, err := p.whole.Acquire(ctx)
	if err != nil {
		<-place
		return nil, err
	}
	c.share, c.place, c.since = s, place, time.Now()
	return c, nil
}

// leaveShare frees the connection's place in its share, if it has one. It may be called repeatedly.
func (c *Conn) leaveShare() {
	if c.share != nil {
		c.share.leave(c.place, time.Since(c.since))
		c.share = nil
	}
}

// share limits the connections of one schema. It is safe for concurrent use.
type share struct {
	schema string

	// places has an element for each connection that is in use, awaited or withheld. The share shrinks by
	// withholding: a slow use leaves its element in the channel.
	places chan struct{}

	// reserve is one more place, which only a pool from [Pool.ForLeases] may use.
	reserve chan struct{}

	mu       sync.Mutex // guards the fields below
	withheld int        // withheld counts the elements that slow uses have left in places.
	quick    int        // quick counts the uses since the last slow one, up to restoreAfter.
}

func newShare(schema string, maxConns int) *share {
	return &share{schema: schema, places: make(chan struct{}, max(maxConns/2, minShare)), reserve: make(chan struct{}, 1)}
}

// enter waits for a place, for half of the time that ctx has left. Otherwise each caller in a long
// queue would start just before its deadline, and pgx would close one connection for each.
// It returns the channel that has the place.
func (s *share) enter(ctx context.Context, forLeases bool) (<-chan struct{}, error) {
	select {
	case s.places <- struct{}{}:
		return s.places, nil
	default:
	}
	var reserve chan struct{} // if it stays nil, the select below never chooses it
	if forLeases {
		reserve = s.reserve
	}
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	select {
	case s.places <- struct{}{}:
		return s.places, nil
	case reserve <- struct{}{}:
		return reserve, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("wait for other statements of schema %q: %w", s.schema, ctx.Err())
	}
}

// leave ends the use of a place. Held is how long the caller had the connection, which may shrink or
// restore the share.
func (s *share) leave(place <-chan struct{}, held time.Duration) {
	if place == s.reserve {
		<-place
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	freed := 1
	switch {
	case held >= slowAfter:
		s.quick = 0
		if cap(s.places)-s.withheld > minShare {
			freed, s.withheld = 0, s.withheld+1
		}
	case s.quick < restoreAfter:
		s.quick++
	default: // enough quick uses: free all withheld places too
		freed, s.withheld = 1+s.withheld, 0
	}
	for range freed {
		<-s.places
	}
}

// Query is [pgxpool.Pool.Query].
func (p *Pool) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	if !p.IsLimited() {
		return p.Pool.Query(ctx, sql, args...)
	}
	c, err := p.Acquire(ctx)
	if err != nil {
		return pgx.FailedBatchResults(&pgx.Batch{}, err).Query() // callers may leave the error to the rows
	}
	rows, err := c.Query(ctx, sql, args...)
	held := heldRows{rows, c}
	if err != nil {
		held.Close()
	}
	return held, err
}

// heldRows release their connection when they end.
type heldRows struct {
	pgx.Rows
	conn *Conn
}

func (r heldRows) Next() bool {
	more := r.Rows.Next()
	if !more {
		r.Close()
	}
	return more
}

func (r heldRows) Close() {
	r.Rows.Close()
	r.conn.Release()
}

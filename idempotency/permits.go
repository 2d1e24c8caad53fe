package idempotency

import (
	"cmp"
	"context"
	"slices"
	"sync"
)

// permits enforces [Config.MaxConcurrent]: a request needs a permit for its transaction. The last free
// permit is reserved for an account (see [Config.Scope]) that holds none. Otherwise the requests that wait
// for one account's locked row could take all permits. It is safe for concurrent use.
type permits struct {
	mu    sync.Mutex // guards the fields below
	limit int
	taken int

	// held counts the permits of each account that has any.
	held map[string]int

	// first is the account of the first request. hasOthers is set once another account has asked.
	first     string
	hasOthers bool

	// waiting has the oldest request first. Config.MaxBuffered bounds its length.
	waiting []*waiter
}

// waiter is a request that has asked for a permit.
type waiter struct {
	account string
	granted chan struct{} // closed when the request gets its permit
}

func newPermits(limit int) *permits { return &permits{limit: limit, held: map[string]int{}} }

// lower reduces the limit. Requests keep the permits that they hold.
func (p *permits) lower(limit int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.limit = min(p.limit, limit)
}

// acquire waits for a permit until ctx ends.
func (p *permits) acquire(ctx context.Context, account string) error {
	w := p.request(account)
	select {
	case <-w.granted:
		return nil
	case <-ctx.Done():
	}
	if !p.withdraw(w) { // the permit was granted just as ctx ended
		p.release(account)
	}
	return ctx.Err()
}

// request returns a new waiter, which either has its permit already or is last in the queue.
func (p *permits) request(account string) *waiter {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.first = cmp.Or(p.first, account)
	p.hasOthers = p.hasOthers || account != p.first
	w := &waiter{account: account, granted: make(chan struct{})}
	if !p.grant(w) {
		p.waiting = append(p.waiting, w)
	}
	return w
}

// withdraw removes w from the queue. It returns false if w has got its permit meanwhile.
func (p *permits) withdraw(w *waiter) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.waiting, w)
	if i >= 0 {
		p.waiting = slices.Delete(p.waiting, i, i+1)
	}
	return i >= 0
}

// release frees a permit of account, and grants permits to the oldest waiters that may have one.
func (p *permits) release(account string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.taken--
	p.held[account]--
	if p.held[account] == 0 {
		delete(p.held, account)
	}
	p.waiting = slices.DeleteFunc(p.waiting, p.grant)
}

// mayTakeLast reports whether account may have the reserved permit. While the API has seen only one
// account, that account may also take it as its second. With a limit of 2, its requests would otherwise
// run one by one. The caller holds mu.
func (p *permits) mayTakeLast(account string) bool {
	return p.held[account] == 0 || p.held[account] == 1 && !p.hasOthers
}

// grant gives w a permit if it may have one. The caller holds mu.
func (p *permits) grant(w *waiter) bool {
	free := p.limit - p.taken
	if free < 1 || free == 1 && !p.mayTakeLast(w.account) {
		return false
	}
	p.taken++
	p.held[w.account]++
	close(w.granted)
	return true
}

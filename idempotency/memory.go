package idempotency

import (
	"errors"
	"io"
	"sync"
)

// requestOverhead stands for the goroutine and the headers of a request, so that empty requests count too.
const requestOverhead = 16 << 10

// errOverloaded refuses a request that has not run.
var errOverloaded = errors.New("too many requests are in progress for MaxBuffered")

// memory enforces [Config.MaxBuffered]. It is safe for concurrent use.
type memory struct {
	limit int

	mu        sync.Mutex // guards the fields below
	used      int
	byAccount map[string]int
}

// reservation is the memory of one request. It is not safe for concurrent use.
type reservation struct {
	memory *memory
	size   int

	// account is empty until the body is read, because Config.Scope may need the body.
	account string
}

// grow adds n bytes. It must precede assign.
func (r *reservation) grow(n int) error {
	m := r.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	if n > m.limit-m.used {
		return errOverloaded
	}
	m.used, r.size = m.used+n, r.size+n
	return nil
}

// assign charges the reservation to an account, which may use half of the limit.
func (r *reservation) assign(account string) error {
	m := r.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.byAccount[account]+r.size > m.limit/2 {
		return errOverloaded
	}
	m.byAccount[account] += r.size
	r.account = account
	return nil
}

// release may be called repeatedly.
func (r *reservation) release() {
	m := r.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	m.used -= r.size
	if rest := m.byAccount[r.account] - r.size; rest > 0 {
		m.byAccount[r.account] = rest
	} else {
		delete(m.byAccount, r.account)
	}
	r.size, r.account = 0, ""
}

// readAll reserves the bytes as they arrive, so a client cannot reserve memory by only declaring a length.
func (r *reservation) readAll(body io.Reader) ([]byte, error) {
	err := r.grow(requestOverhead)
	var content []byte
	if err == nil {
		content, err = io.ReadAll(io.TeeReader(body, r))
	}
	if !errors.Is(err, errOverloaded) {
		return content, err
	}
	r.release()
	_, _ = io.Copy(io.Discard, body) // a client that is still sending would get a reset in place of the answer
	return nil, err
}

// Write reserves the size of p.
func (r *reservation) Write(p []byte) (int, error) { return len(p), r.grow(len(p)) }

package idempotency

import (
	"errors"
	"io"
	"sync"
)

// Bodies and responses are buffered, so many waiting requests could exhaust the process's memory. Each
// request therefore counts its bytes in a reservation, and is refused if the sum is too high. It calls
// readAll, assign, start, holdResponse and release, in that order. An account is a result of
// [Config.Scope].

// requestOverhead stands for the goroutine and the headers of a request, so that empty requests count too.
const requestOverhead = 16 << 10

// smallResponse is the size up to which requestOverhead also covers the response.
const smallResponse = 4 << 10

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

	// response is the part of size that stands for the response.
	response int

	// started is set once the request may run. If its transaction is repeated, as after a deadlock, the
	// request calls start again, and is then not refused.
	started bool
}

// grow reserves n more bytes, or returns errOverloaded. It charges no account, so it must precede assign.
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

// start refuses a request if unsent responses have exceeded a limit while it waited for its turn.
// Otherwise thousands of small waiting requests could each add a large response.
func (r *reservation) start() error {
	m := r.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	if !r.started && (m.used > m.limit || m.byAccount[r.account] > m.limit/2) {
		return errOverloaded
	}
	r.started = true
	return nil
}

// holdResponse counts a response of n bytes in place of any earlier one. It may exceed the limits,
// because the response of a committed request must be sent. It must follow assign.
func (r *reservation) holdResponse(n int) {
	change := max(n-smallResponse, 0) - r.response
	if change == 0 {
		return
	}
	m := r.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	m.used += change
	m.byAccount[r.account] += change
	r.size, r.response = r.size+change, r.response+change
}

// release frees all bytes of the reservation. It may be called repeatedly.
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
	r.size, r.response, r.account = 0, 0, ""
}

// readAll reads body and reserves its bytes as they arrive, so a client cannot reserve memory by only
// declaring a length. At the limit, it discards the rest of the body and returns errOverloaded.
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

// Write reserves the size of p. The TeeReader of readAll calls it for each piece of the body.
func (r *reservation) Write(p []byte) (int, error) { return len(p), r.grow(len(p)) }

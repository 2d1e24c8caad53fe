package backlogmodel_test

import (
	"maps"
	"net/http"
	"strconv"
	"sync"
	"time"
)

const (
	bankHost = "bank.invalid"
	mailHost = "mail.invalid"

	keyHeader     = "Key"
	messageHeader = "Message"

	// latency is the time of an answer. It lets requests overlap, and gives a backlog time to drain.
	latency = 3 * time.Millisecond
)

// provider is a bank with accounts, and a mail service that always works. It begins in its episode.
// It uses no sockets, so a busy machine cannot turn an answer into a timeout.
// It is safe for concurrent use.
type provider struct {
	history history

	mu           sync.Mutex // guards the fields below
	hasRecovered bool
	seen         map[request]bool
	accepted     map[caller]bool
	refused      int
	repeated     int

	// recoveredAt holds the time at which each replica first got a success for a troubled account.
	recoveredAt map[int]time.Time
}

// request is equal for all repeats of a request.
type request struct{ host, message string }

// caller identifies a breaker.
type caller struct{ replica, account int }

func newProvider(h history) *provider {
	return &provider{history: h, seen: map[request]bool{}, accepted: map[caller]bool{}, recoveredAt: map[int]time.Time{}}
}

func (p *provider) endEpisode() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hasRecovered = true
}

// serves reports whether the bank has accepted a request for the key's account from the replica
// that receives the key. That replica then knows that the account works.
func (p *provider) serves(key int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.accepted[caller{p.history.partition(key), p.history.account(key)}]
}

// recoveries returns the time at which each replica saw the end of the episode.
func (p *provider) recoveries() map[int]time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.recoveredAt)
}

func (p *provider) totals() (refused, repeated int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.refused, p.repeated
}

// answer counts a request, and returns its status.
func (p *provider) answer(replica, key int, r request) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.seen[r] {
		p.repeated++
	}
	p.seen[r] = true
	if r.host == mailHost {
		return http.StatusOK
	}
	if p.history.isTroubled(key) && !p.hasRecovered {
		p.refused++
		return p.history.Status
	}
	p.accepted[caller{replica, p.history.account(key)}] = true
	if p.history.isTroubled(key) && p.recoveredAt[replica].IsZero() {
		p.recoveredAt[replica] = time.Now()
	}
	return http.StatusOK
}

// connection is the http.RoundTripper from one replica to the provider.
type connection struct {
	provider *provider
	replica  int
}

func (c connection) RoundTrip(req *http.Request) (*http.Response, error) {
	key, err := strconv.Atoi(req.Header.Get(keyHeader))
	if err != nil {
		return nil, err
	}
	status := c.provider.answer(c.replica, key, request{req.URL.Host, req.Header.Get(messageHeader)})
	if status == silence {
		<-req.Context().Done()
		return nil, req.Context().Err()
	}
	time.Sleep(latency)
	return &http.Response{StatusCode: status, Header: http.Header{}, Body: http.NoBody}, nil
}

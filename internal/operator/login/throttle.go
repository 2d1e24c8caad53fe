package login

import (
	"context"
	"maps"
	"net/netip"
	"time"
)

const (
	// rest is the delay after each wrong password. It bounds the rate of guesses on all names together,
	// and so the CPU time and the entries of a [throttle].
	rest = 200 * time.Millisecond

	// maxQueueTime bounds the wait for a check.
	maxQueueTime = 20 * time.Second
)

// A limit allows a burst of wrong passwords, and then one in each interval.
type limit struct {
	burst    int
	interval time.Duration
}

var (
	// fromOneAddress is the stricter limit, so that one stranger cannot use up fromAllAddresses.
	fromOneAddress   = limit{burst: 5, interval: 15 * time.Second}
	fromAllAddresses = limit{burst: 20, interval: 5 * time.Second}
)

// throttle slows wrong passwords down. It checks one password at a time, so
// parallel guesses gain nothing. It treats known and unknown names alike.
type throttle struct {
	// lock holds a value while a check runs, and guards forgiven. It is a channel instead of a mutex, so that
	// a request can stop waiting for it.
	lock chan struct{}

	// forgiven is the time at which an account has its whole burst again.
	forgiven map[account]time.Time
}

// account is the key under which wrong passwords are counted: one name, tried from one network. The zero
// network stands for all addresses.
type account struct {
	name    digest
	network netip.Prefix
}

func newThrottle() *throttle {
	return &throttle{lock: make(chan struct{}, 1), forgiven: map[account]time.Time{}}
}

// try runs check, which compares the password, and returns its result. If the sender has reached a limit, try
// returns the time to wait instead. Such a refused try is not counted, so the wait never exceeds one interval
// after the last guess.
func (t *throttle) try(ctx context.Context, name string, from netip.Addr, check func() bool) (right bool, wait time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, maxQueueTime)
	defer cancel()
	select {
	case t.lock <- struct{}{}:
		defer func() { <-t.lock }()
	case <-ctx.Done():
		return false, maxQueueTime
	}

	now := time.Now()
	limits := map[account]limit{
		{name: digestOf(name)}:                           fromAllAddresses,
		{name: digestOf(name), network: networkOf(from)}: fromOneAddress,
	}
	for a, l := range limits {
		// Each wrong password adds one interval of debt. A try needs room for one more within the burst.
		wait = max(wait, t.debt(a, now)-time.Duration(l.burst-1)*l.interval)
	}
	if wait > 0 {
		return false, wait
	}
	if check() {
		return true, 0
	}
	maps.DeleteFunc(t.forgiven, func(_ account, at time.Time) bool { return at.Before(now) })
	for a, l := range limits {
		t.forgiven[a] = now.Add(t.debt(a, now) + l.interval)
	}
	time.Sleep(rest) // a sender that hangs up must not shorten it
	return false, 0
}

// debt returns the time until an account has its whole burst again.
func (t *throttle) debt(a account, now time.Time) time.Duration {
	return max(0, t.forgiven[a].Sub(now))
}

// networkOf returns the addresses that count as one sender. An IPv6 host owns a whole /64.
func networkOf(address netip.Addr) netip.Prefix {
	network, _ := address.Prefix(min(address.BitLen(), 64)) // the length is valid
	return network
}

package breaker

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Stats holds the state of a breaker and its counters since creation.
type Stats struct {
	Name  string
	State State
	Since time.Time // when the state last changed

	Calls    uint64 // admitted calls, including half-open probes
	Failures uint64 // admitted calls that failed
	Denied   uint64 // admitted calls whose credentials were refused
	Refused  uint64 // calls that the breaker rejected
	Trials   uint64
	Opened   uint64 // how often it opened, failed half-open probes not counted

	// RateLimited counts the admitted calls that met a rate limit, as package httpbreaker
	// defines it. They are not failures.
	RateLimited uint64

	// LastError classifies the last failure: "timeout", "credentials refused",
	// the result of its method Kind() string, or the type of its root cause.
	LastError string
}

// Stats returns a snapshot.
func (b *Breaker) Stats() Stats {
	b.lock()
	defer b.mu.Unlock()
	s := b.stats
	s.Name, s.State, s.Since = b.name, b.state, b.since
	return s
}

// kind classifies a failure without its text, which may contain secrets.
func kind(err error) string {
	var kinder interface{ Kind() string }
	var timeout interface{ Timeout() bool }
	switch {
	case errors.Is(err, ErrRefused):
		return "credentials refused"
	case errors.Is(err, errHung), errors.Is(err, errAborted): // the breaker's own errors, which hold no secret
		return err.Error()
	case errors.As(err, &kinder):
		return kinder.Kind()
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &timeout) && timeout.Timeout():
		return "timeout"
	}
	for {
		inner := errors.Unwrap(err)
		if inner == nil {
			return fmt.Sprintf("%T", err)
		}
		err = inner
	}
}

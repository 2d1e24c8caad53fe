package main

import (
	"context"
	"errors"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
)

// guarded is a store behind a breaker. With the breaker in Config.Gates, a
// consumer pauses while the store is unavailable, and messages spend no
// attempts.
type guarded struct {
	outbox.ArchiveStore
	breaker *breaker.Breaker
}

func guard(name string, store outbox.ArchiveStore) guarded {
	return guarded{store, breaker.New(name, breaker.Config{
		OpenFor:   500 * time.Millisecond, // shorter than the default, to keep the example quick
		IsFailure: func(err error) bool { return !isDefinite(err) },
	})}
}

// isDefinite reports whether err comes from a working store and would recur on
// a retry.
func isDefinite(err error) bool {
	return errors.Is(err, outbox.ErrNotArchived) || errors.Is(err, outbox.ErrArchiveConflict) || errors.Is(err, outbox.ErrBadObjectName)
}

func (g guarded) Create(ctx context.Context, name string, data []byte, retainUntil time.Time) error {
	return classify(g.breaker.Do(ctx, func(ctx context.Context) error {
		return g.ArchiveStore.Create(ctx, name, data, retainUntil)
	}))
}

func (g guarded) Read(ctx context.Context, name string) (data []byte, err error) {
	err = g.breaker.Do(ctx, func(ctx context.Context) error {
		data, err = g.ArchiveStore.Read(ctx, name)
		return err
	})
	return data, classify(err)
}

// classify marks definite errors as permanent.
func classify(err error) error {
	if isDefinite(err) {
		return handler.Permanent(err)
	}
	return err
}

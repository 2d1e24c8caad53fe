package relay

import (
	"context"
	"log/slog"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/commitlog"
)

// Config is the part of outbox.RelayConfig that a relay needs, with its defaults
// applied. The fields are documented there.
type Config struct {
	Schema, Name                                  string
	Batch, Window, MaxBlocked                     int
	Lease, AttemptTimeout, StatementTimeout, Poll time.Duration
	RetryDelay, RetryMaxDelay, MaxAge             time.Duration

	// ShortLease replaces Lease while the heartbeats are on time, see lease.Term.
	ShortLease time.Duration

	Continue bool // Continue is set if a quarantined event does not block its aggregate.
	Delete   bool // Delete is set if published rows are deleted instead of marked.

	// Engine is an outbox.Engine, which finds new events in PostgreSQL's log. Without one, the relay polls.
	Engine interface {
		Follow(context.Context, commitlog.Source)
	}
	Codec        handler.Codec
	Validate     func(*handler.Message) error
	OnQuarantine func(context.Context, Quarantined)
	Purge        func(context.Context) // Purge runs beside the relay until its context ends.
	Logger       *slog.Logger
}

// Quarantined describes an event that the relay has stopped retrying. It is converted to
// outbox.Quarantined, so both need the same fields.
type Quarantined struct {
	Message  *handler.Message
	Attempts int
	Err      error
}

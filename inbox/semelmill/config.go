package semelmill

import (
	"cmp"
	"log/slog"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/semel-go/semel/internal/display"
)

// Config holds the optional settings of a [Bridge]. The zero value is ready to use.
type Config struct {
	// Describe returns a message's key, broker timestamp and redelivery flag, which each Watermill
	// backend stores differently. If the function is nil or panics, all three are zero. It must be
	// safe for concurrent use.
	Describe func(m *message.Message) Delivery

	// DrainTimeout is how long running handlers are allowed to continue after the context passed to
	// [Bridge.Run] ends. Keep it below the router's CloseTimeout and the service's ShutdownTimeout.
	// Defaults to 15 s.
	DrainTimeout time.Duration

	// Logger receives the bridge's log messages. Defaults to [slog.Default].
	Logger *slog.Logger
}

// Delivery is the result of [Config.Describe]. Each field may be zero.
type Delivery struct {
	// Key orders the messages of one entity: see [handler.Message.Key].
	Key []byte

	// Time is the broker's time. Without it, a duplicate that is older than the purge is processed
	// again.
	Time time.Time

	// Redelivered reports that a crashed process may have been handling the message. Without it, a
	// message that crashes the process never becomes a dead letter. If the subscriber cannot tell,
	// always set it: each message then costs one more commit, and is never included in a batch.
	Redelivered bool
}

func (c Config) withDefaults() Config {
	c.DrainTimeout = cmp.Or(c.DrainTimeout, 15*time.Second)
	c.Logger = display.BoundedLogger(cmp.Or(c.Logger, slog.Default()))
	return c
}

package semelmill

import (
	"cmp"
	"log/slog"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
)

// Config holds the optional settings of a [Bridge]. The zero value works.
type Config struct {
	// Describe returns the facts of a delivery that each backend of Watermill keeps in another place.
	// Each result may be zero, and all are if Describe is nil or panics. It must be safe for concurrent use.
	//
	//   - key orders the messages of one entity: see [handler.Message.Key].
	//   - at is the broker's time. Without it, a copy that is older than the purge takes effect again.
	//   - redelivered reports that a crashed process may have held the message. Without it, a message that
	//     crashes the process never becomes a dead letter. If the subscriber cannot tell, return true:
	//     each message then costs one more commit, and joins no batch.
	Describe func(m *message.Message) (key []byte, at time.Time, redelivered bool)

	// DrainTimeout is how long running handlers may continue after the context of [Bridge.Run] has ended.
	// Keep it below the router's CloseTimeout and the service's ShutdownTimeout. Defaults to 15 s.
	DrainTimeout time.Duration

	// Logger defaults to [slog.Default].
	Logger *slog.Logger
}

func (c Config) withDefaults() Config {
	c.DrainTimeout = cmp.Or(c.DrainTimeout, 15*time.Second)
	c.Logger = cmp.Or(c.Logger, slog.Default())
	return c
}

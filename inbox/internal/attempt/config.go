package attempt

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/route"
	"github.com/semel-go/semel/internal/postgres/primary"
)

// Config is the part of inbox.Config that attempts need, with its defaults applied.
type Config struct {
	Pool     *primary.Pool
	Schema   string
	Consumer string
	Handler  handler.Func

	// SawOrdering receives the consumer's recorded ordering, or "", which each check of MaxStored returns too.
	SawOrdering func(ctx context.Context, recorded string)

	// Prepare may be nil. It gets no transaction.
	Prepare handler.Func

	// Shadow reports shadow mode, in which handlers also run for duplicates. The runner then refuses the
	// messages that reach a [handler.Prepared].
	Shadow bool

	// Serial makes each handler's transaction take the [serialLock].
	Serial bool

	TxOptions       pgx.TxOptions
	Codec           handler.Codec
	Route           route.Route
	DeadLetterOwner string

	HandlerTimeout   time.Duration
	WatchdogGrace    time.Duration
	LockTimeout      time.Duration
	StatementTimeout time.Duration

	MaxStored       int
	MaxStoredPerKey int

	// Describe returns the texts under which an error is stored.
	Describe func(error) []string
}

package inbox

import (
	"context"
	"errors"
	"fmt"

	"github.com/semel-go/semel/internal/postgres/primary"
)

// Ready returns nil if the start checks have passed and the database accepts the engine's
// writes. Use it to answer a readiness probe. It needs no Run, and is safe for concurrent use.
//
// An unavailable source or gate, or a full inbox, does not make Ready fail. Such a fault affects all
// processes alike, so the probe would take them all offline, even if it stops only a part of the messages.
// The error is that of a start check, or wraps [ErrOutage].
//
// A call costs one read, and waits for a connection of the pool. Every 10 s, and during an
// outage, it also commits a probe. So it may take that long to notice a database that
// refuses only writes, as with a full disk.
func (in *Inbox) Ready(ctx context.Context) error {
	if err := in.startup.Pass(ctx); err != nil {
		return err
	}
	if err := in.intake.database.CheckWritable(ctx); err != nil {
		return fmt.Errorf("check consumer %q: %w: %w", in.consumer, ErrOutage, err)
	}
	return nil
}

// suggestsOutage reports whether the poller must test the database after a poll has failed with err.
// Usually it does so only if the server has stopped answering.
//
// If several schemas share the pool (IsLimited), it does so after every error. Their service stays ready
// while one schema fails, so an operator learns of that failure only if it is reported as an outage.
func (in *Inbox) suggestsOutage(ctx context.Context, err error) bool {
	return errors.Is(err, primary.ErrSilent) || in.watched.IsLimited() && ctx.Err() == nil
}

package inbox

import (
	"context"
	"fmt"
)

// Ready returns nil if the startup checks have passed and the database accepts Semel's writes. Use
// it to serve a readiness probe. It works without Run, and is safe for concurrent use.
//
// An unavailable source or gate, or a full inbox, does not make Ready fail. Such a fault affects
// all processes alike, so the probe would take them all offline, even if it stops only a part of
// the messages. The error either comes from a startup check, or wraps [ErrOutage].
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

package inbox

import (
	"context"
	"fmt"
	"time"
)

// readyProbeEvery is how long a probe counts for [Inbox.Ready]. Each probe writes to the server's log.
const readyProbeEvery = 10 * time.Second

// Ready returns nil if the start checks have passed and the database accepts the engine's
// writes. Use it to answer a readiness probe. It needs no Run, and is safe for concurrent use.
//
// Sources, gates and a full inbox do not count: they affect all processes alike, and some
// only a part of the messages. The error is that of a start check, or wraps [ErrOutage].
//
// A call costs one read, and waits for a connection of the pool. Every 10 s, and during an
// outage, it also commits a probe. So it may take that long to notice a database that
// refuses only writes, as with a full disk.
func (in *Inbox) Ready(ctx context.Context) error {
	if err := in.startup.Pass(ctx); err != nil {
		return err
	}
	if err := in.checkWritable(ctx); err != nil {
		in.probedForReady.Store(nil)
		return fmt.Errorf("check consumer %q: %w: %w", in.consumer, ErrOutage, err)
	}
	return nil
}

func (in *Inbox) checkWritable(ctx context.Context) error {
	if err := in.checkPrimary(ctx); err != nil {
		return err
	}
	now, last := time.Now(), in.probedForReady.Load()
	probe := in.runner.Probe // an impatient caller must not tell the engine of an outage
	switch {
	case in.outage.Load() != nil:
		probe = in.probeServer // without a source, nothing else may notice the recovery
	case last != nil && now.Sub(*last) < readyProbeEvery:
		return nil
	}
	if _, err := probe(ctx); err != nil {
		return err
	}
	in.probedForReady.Store(&now)
	return nil
}

func (in *Inbox) checkPrimary(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, in.cfg.StatementTimeout)
	defer cancel()
	return in.watched.RequireWritable(ctx)
}

package main

import (
	"context"

	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/outbox/replication"
)

// logEngine runs relays that follow the log.
func logEngine() relayEngine {
	return relayEngine{
		name:      "replication",
		configure: func(cfg *outbox.RelayConfig) { cfg.Engine = replication.Engine{} },
		ready:     func(r *outbox.Relay) bool { return r.Stats().FollowsLog },
		fromLog:   func(r *outbox.Relay) int64 { return r.Stats().FromLog },
	}
}

// cdcLatency is relayLatency with a relay that follows the log.
func (b *bench) cdcLatency(ctx context.Context) (result, error) {
	return b.latencyOverRaw(ctx, logEngine())
}

package semel

import (
	"context"
	"log/slog"
	"slices"

	"golang.org/x/sync/semaphore"

	"github.com/semel-go/semel/internal/control"
)

// divisible returns the connections to divide, and the consumers that get them. Schedules are idle most
// of the time, so those without their own Workers are left out, and together reserve one connection.
// It needs the Config without its defaults.
func (c Config) divisible(maxConns int32) (conns int, among []Consumer) {
	among = slices.DeleteFunc(slices.Clone(c.Consumers), func(consumer Consumer) bool {
		return consumer.Schedule != nil && consumer.Config.Workers == 0
	})
	conns = control.HandlerConns(maxConns)
	if len(among) < len(c.Consumers) {
		conns--
	}
	return conns, among
}

// defaultWorkers divides the connections, so that a slow consumer cannot hold those of the others.
func (c Config) defaultWorkers(maxConns int32) int {
	left, among := c.divisible(maxConns)
	sharing := 0
	for _, consumer := range among {
		if workers := consumer.ownWorkers(); workers == 0 || workers > control.HandlerConns(maxConns) {
			sharing++
		} else {
			left -= max(workers, 0)
		}
	}
	return max(left/max(sharing, 1), 1)
}

// sharePool gives the consumers their permits. It needs the Config without its defaults.
func (s *Service) sharePool(cfg Config, maxConns int32) {
	// The Workers of the other consumers may leave nothing. All then take turns.
	divisible, among := cfg.divisible(maxConns)
	s.share = max(cfg.defaultWorkers(maxConns), divisible/max(len(among), 1))

	conns := control.HandlerConns(maxConns)
	s.permits = semaphore.NewWeighted(int64(conns))
	for i, in := range s.inboxes {
		controls := control.Of[control.Inbox](in)
		controls.SharePermits(s.permits)
		if cfg.Consumers[i].Config.Workers > conns {
			controls.LimitTransactions(s.share)
		}
	}
}

// logShares names the consumers for which more Workers can mean fewer handlers at once.
func (s *Service) logShares(ctx context.Context) {
	conns := control.HandlerConns(s.pool.Config().MaxConns)
	for _, c := range s.cfg.Consumers {
		if c.Config.Workers > conns {
			s.cfg.Logger.InfoContext(ctx, "consumer is limited to its share of the pool", slog.String("consumer", c.Name),
				slog.Int("workers", c.Config.Workers), slog.Int("transactions", s.share), slog.Int("max_workers_without_share", conns))
		}
	}
}

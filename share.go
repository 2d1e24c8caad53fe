package semel

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	"golang.org/x/sync/semaphore"

	"github.com/semel-go/semel/internal/control"
)

// All consumers of a service use one pool, so a slow one could hold every connection. This file divides the
// connections that handlers may use. A handler needs a permit, one unit of a shared semaphore, to hold a
// connection.

// divisible returns the number of connections to divide, and the consumers that get a share. Consumers with
// a Schedule are idle most of the time. Unless they set Workers, they get no share, and together reserve one
// connection. Call it before the defaults are applied, which fill in Workers.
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

// remainder returns the connections that remain after the consumers with their own Workers, and the number of
// consumers that share them. A consumer with more Workers than there are connections for handlers also gets
// only a share.
func (c Config) remainder(maxConns int32) (left, sharing int) {
	left, among := c.divisible(maxConns)
	for _, consumer := range among {
		// ownWorkers is the Workers that the user has set. If unset, it is 1 for a serial consumer, and else 0.
		if workers := consumer.ownWorkers(); workers == 0 || workers > control.HandlerConns(maxConns) {
			sharing++
		} else {
			left -= max(workers, 0) // a negative value is invalid, and inbox.New refuses it later
		}
	}
	return left, sharing
}

// defaultWorkers returns an equal share of the [Config.remainder].
func (c Config) defaultWorkers(maxConns int32) int {
	left, sharing := c.remainder(maxConns)
	return max(left/max(sharing, 1), 1)
}

// shortage names the consumers that get only one worker, because the Workers of others take the connections.
type shortage struct {
	consumers []string

	// poolNeeded is the smallest larger pool that gives them a second worker.
	poolNeeded int
}

// shortage returns the zero value if no Workers are subtracted, or if the whole pool has at most one connection for
// each sharing consumer, as with many tenants. It needs a valid Config without its defaults.
func (c Config) shortage(maxConns int32) (s shortage) {
	divisible, _ := c.divisible(maxConns)
	left, sharing := c.remainder(maxConns)
	if c.defaultWorkers(maxConns) > 1 || left == divisible || divisible <= sharing {
		return s
	}
	for _, consumer := range c.Consumers {
		if consumer.ownWorkers() == 0 {
			s.consumers = append(s.consumers, consumer.Name)
		}
	}
	needed := maxConns
	for c.defaultWorkers(needed) == 1 {
		needed++
	}
	s.poolNeeded = int(needed)
	return s
}

// sharePool creates the permits and gives them to all consumers. It also limits each consumer whose Workers
// alone exceed the permits. It needs the Config without its defaults, to see which Workers the user has set.
func (s *Service) sharePool(cfg Config, maxConns int32) {
	// The Workers of the other consumers may leave no connection. So the share is at least an equal part of all
	// divisible connections, and the consumers then take turns for the permits.
	divisible, among := cfg.divisible(maxConns)
	s.share = max(cfg.defaultWorkers(maxConns), divisible/max(len(among), 1))
	s.shortage = cfg.shortage(maxConns)

	conns := control.HandlerConns(maxConns)
	s.permits = semaphore.NewWeighted(int64(conns))
	for i, in := range s.inboxes {
		controls := control.Of[control.Inbox](in)
		controls.SharePermits(s.permits)
		if cfg.Consumers[i].Config.Workers > conns {
			controls.LimitTransactions(s.share)
		}
		if slices.Contains(s.shortage.consumers, in.Consumer()) {
			controls.NeedPool(s.shortage.poolNeeded)
		}
	}
}

// logShares names the consumers that sharePool has limited to a share. The limit can surprise: with fewer
// Workers, such a consumer might run more handlers at once. For example, with 8 permits and a share of 4, a
// consumer with 9 Workers runs 4 handlers at once, and a consumer with 8 Workers runs up to 8.
// It also warns of a [shortage].
func (s *Service) logShares(ctx context.Context) {
	conns := control.HandlerConns(s.pool.Config().MaxConns)
	for _, c := range s.cfg.Consumers {
		if c.Config.Workers > conns {
			s.cfg.Logger.InfoContext(ctx, "consumer is limited to its share of the pool", slog.String("consumer", c.Name),
				slog.Int("workers", c.Config.Workers), slog.Int("transactions", s.share), slog.Int("max_workers_without_share", conns))
		}
		if slices.Contains(s.shortage.consumers, c.Name) {
			s.cfg.Logger.WarnContext(ctx, "consumer has only one worker, because the Workers of other consumers take the pool", slog.String("consumer", c.Name),
				slog.String("todo", fmt.Sprintf("set pool_max_conns=%d or more, or set this consumer's Config.Workers", s.shortage.poolNeeded)))
		}
	}
}

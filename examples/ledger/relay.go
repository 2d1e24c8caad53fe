package main

import (
	"context"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/examples/internal/example"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
)

// The events of a killed relay wait until its lease expires, by default after
// 12 seconds. An attempt may take at most half the lease.
const (
	lease          = 10 * time.Second
	attemptTimeout = lease / 2
)

// relay publishes its share of the outbox and prints its stats.
func relay(ctx context.Context, c example.Services) error {
	pool, err := c.Pool(ctx, 5)
	if err != nil {
		return err
	}
	defer pool.Close()
	publisher, err := kafka.OpenPublisher(kgo.SeedBrokers(c.Brokers...))
	if err != nil {
		return err
	}
	service, err := semel.New(pool, semel.Config{ShutdownTimeout: 5 * time.Second, Logger: c.Logger(), Relays: []semel.Relay{{
		Publisher: publisher.To(c.Topic),
		Config:    outbox.RelayConfig{Schema: c.Schema, Name: c.Name, AttemptTimeout: attemptTimeout, Lease: lease},
	}}})
	if err != nil {
		return err
	}
	return service.Run(ctx, func(ctx context.Context) error {
		return printStats(ctx, os.Stdout, func() childStats {
			stats := service.Relay(c.Schema).Stats()
			n := childStats{Failed: stats.Outages, Contended: stats.Stale + stats.LeasesLost}
			for _, kind := range stats.Kinds {
				n.Failed += kind.Failed
			}
			return n
		})
	})
}

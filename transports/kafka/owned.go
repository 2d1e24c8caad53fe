package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/internal/brokers/relayhint"
)

const (
	// defaultAttempt serves calls that come from no relay. It equals a relay's default, so both
	// usually share one client.
	defaultAttempt = 5 * time.Second

	// minAttempt is the lowest timeout for which the client accepts the options of [WithinAttempt].
	minAttempt = 40 * time.Millisecond
)

// OpenPublisher returns a publisher that owns its client. Pass kgo.SeedBrokers, and your options for
// TLS and SASL. Choose the topic with [Publisher.To], [Publisher.Route] or kgo.DefaultProduceTopic.
//
// The publisher connects at its first Publish, so it needs no running broker before that. A
// semel.Service closes it. Without a service, call [Publisher.Close].
//
// The client gets the options of [WithinAttempt] for the AttemptTimeout of the relay that publishes,
// or for 5 s outside a relay. Your own options override those. If relays with different timeouts
// share the publisher, it keeps one client for each timeout. kgo.WithContext is ignored, because
// a relay still publishes during a shutdown.
//
// OpenPublisher returns an error if the options are invalid or unsafe ([ErrUnsafeClient]), or if they
// ask for transactions, manual flushing or consuming. To check them, it builds and closes a client.
func OpenPublisher(opts ...kgo.Opt) (*Publisher, error) {
	owned := &ownedClients{opts: slices.Clone(opts), byAttempt: map[time.Duration]*producer{}}

	// Only a client can tell the values of its options.
	client, err := owned.newClient(defaultAttempt)
	if err != nil {
		return nil, fmt.Errorf("open Kafka publisher: %w", err)
	}
	defer client.Close()
	if err := checkProducerOptions(client); err != nil {
		return nil, fmt.Errorf("open Kafka publisher: %w", err)
	}
	return newPublisher(client, owned), nil
}

// checkProducerOptions rejects options that are unsafe, or that need calls which only the owner
// of a client can make.
func checkProducerOptions(client *kgo.Client) error {
	var errs []error
	if isUnsafe(client) {
		errs = append(errs, ErrUnsafeClient)
	}
	if isTransactional(client) {
		errs = append(errs, errors.New("kgo.TransactionalID is set: remove it, the publisher begins no transaction"))
	}
	if client.OptValue(kgo.ManualFlushing) == true {
		errs = append(errs, errors.New("kgo.ManualFlushing is set: remove it, or no record is sent"))
	}
	if client.OptValue(kgo.ConsumerGroup) != "" || len(client.GetConsumeTopics()) > 0 {
		errs = append(errs, errors.New("an option for consuming is set: remove kgo.ConsumerGroup and kgo.ConsumeTopics, the publisher reads no records"))
	}
	return errors.Join(errs...)
}

// ownedClients holds the clients of one [OpenPublisher]. A client's timeouts are fixed when it is built, and
// the relay's timeout is known only from its first call. So each client is built on demand. It is safe for
// concurrent use.
type ownedClients struct {
	opts []kgo.Opt

	mu        sync.Mutex                  // guards byAttempt
	byAttempt map[time.Duration]*producer // nil after close
}

func (o *ownedClients) producerFor(ctx context.Context) (*producer, error) {
	attempt := max(cmp.Or(relayhint.AttemptTimeout(ctx), defaultAttempt), minAttempt)
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byAttempt == nil {
		return nil, kgo.ErrClientClosed
	}
	if o.byAttempt[attempt] == nil {
		client, err := o.newClient(attempt) // does no I/O
		if err != nil {
			return nil, err
		}
		o.byAttempt[attempt] = newProducer(client)
	}
	return o.byAttempt[attempt], nil
}

func (o *ownedClients) newClient(attempt time.Duration) (*kgo.Client, error) {
	defaults := append(WithinAttempt(attempt), kgo.ClientID("semel"))
	client, err := kgo.NewClient(slices.Concat(defaults, o.opts, []kgo.Opt{kgo.WithContext(context.Background())})...)
	if err != nil {
		return nil, fmt.Errorf("build the Kafka client from its options: %w", err)
	}
	return client, nil
}

func (o *ownedClients) close() {
	o.mu.Lock()
	producers := o.byAttempt
	o.byAttempt = nil
	o.mu.Unlock()
	for _, p := range producers {
		p.client.Close()
	}
}

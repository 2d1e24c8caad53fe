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
	// defaultAttempt serves calls that come from no relay. It equals a relay's default.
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
// The client gets the options of [WithinAttempt] for the AttemptTimeout of the relay that publishes first,
// or for 5 s if the first call comes from other code. So open a publisher for each AttemptTimeout. Your own
// options override those. kgo.WithContext is ignored, because a relay still publishes during a shutdown.
//
// OpenPublisher returns an error if the options are invalid or unsafe ([ErrUnsafeClient]), or if they
// ask for transactions, manual flushing or consuming. To check them, it builds and closes a client.
func OpenPublisher(opts ...kgo.Opt) (*Publisher, error) {
	owned := &ownedClient{opts: slices.Clone(opts)}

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

// checkProducerOptions rejects options that are invalid or unsafe, or that need calls which only the owner
// of a client can make.
func checkProducerOptions(client *kgo.Client) error {
	errs := []error{checkSeeds(seedBrokers(client))}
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

// ownedClient is the client of one [OpenPublisher]. A client's timeouts are fixed when it is built, and the
// relay's timeout is known only from its first call. So the client is built on demand. There is never a second
// one beside it, because hooks such as those of kprom serve only one. It is safe for concurrent use.
type ownedClient struct {
	opts []kgo.Opt

	mu       sync.Mutex // guards the fields below
	producer *producer  // nil before the first call, and after close
	closed   bool
}

func (o *ownedClient) producerFor(ctx context.Context) (*producer, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return nil, kgo.ErrClientClosed
	}
	if o.producer == nil {
		attempt := max(cmp.Or(relayhint.AttemptTimeout(ctx), defaultAttempt), minAttempt)
		client, err := o.newClient(attempt) // does no I/O
		if err != nil {
			return nil, err
		}
		o.producer = newProducer(client)
	}
	return o.producer, nil
}

func (o *ownedClient) newClient(attempt time.Duration) (*kgo.Client, error) {
	defaults := append(WithinAttempt(attempt), kgo.ClientID("semel"))
	client, err := kgo.NewClient(slices.Concat(defaults, o.opts, []kgo.Opt{kgo.WithContext(context.Background())})...)
	if err != nil {
		return nil, fmt.Errorf("build the Kafka client from its options: %w", err)
	}
	return client, nil
}

func (o *ownedClient) close() {
	o.mu.Lock()
	p := o.producer
	o.producer, o.closed = nil, true
	o.mu.Unlock()
	if p != nil {
		p.client.Close()
	}
}

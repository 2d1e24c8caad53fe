package sqs

import (
	"context"
	"fmt"
	"log/slog"
	"sync"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"golang.org/x/sync/semaphore"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/leasing"
	"github.com/semel-go/semel/internal/control"
)

var (
	_ handler.OrderedSource = (*Source)(nil)
	_ handler.BacklogSource = (*Source)(nil)
	_ handler.Pauser        = (*Source)(nil)
)

// description holds the source's facts for an inbox and a semel.Service. The alias keeps the field unexported.
type description = control.Description

// Source consumes one queue. Create it with [NewSource]. It is safe for concurrent use.
//
// It needs the permissions sqs:GetQueueAttributes, sqs:ReceiveMessage,
// sqs:ChangeMessageVisibility and sqs:DeleteMessage. If your own KMS key encrypts the queue, it
// also needs kms:Decrypt.
type Source struct {
	description

	config SourceConfig
	queue  queue
	name   string // the queue's name, which is the last part of its URL
	log    *slog.Logger
	health *leasing.Health
	gate   leasing.Gate

	// configErr is the reason why the source cannot run.
	configErr error

	// ignoredIDLog limits the warning of an ignored CloudEvent id.
	ignoredIDLog sync.Once
}

// NewSource returns a source that uses client. It makes no request. [Source.Run] reports an invalid config.
func NewSource(client *awssqs.Client, config SourceConfig) *Source {
	config = config.withDefaults()
	name := queueName(config.QueueURL)
	log := config.Logger.With(slog.String("queue", name))
	place := control.Place{Name: fmt.Sprintf("queue %q", name), Brokers: func() []string { return []string{config.QueueURL} }}
	s := &Source{
		config:    config,
		queue:     queue{client: client, url: config.QueueURL},
		name:      name,
		log:       log,
		health:    leasing.NewHealth(log, "request to SQS failed: retrying"),
		configErr: config.validate(),
	}
	s.description = control.Describe(s, control.Facts{Places: []control.Place{place}})
	if client == nil {
		s.configErr = errNoClient
	}
	return s
}

// Run delivers messages to sink until ctx ends. It then waits for its long poll and its deliveries,
// deletes the settled messages, releases the others, and returns nil.
// If SQS is unavailable at that time, those messages return after their visibility timeout.
//
// Run returns an error if the config is invalid, or if SQS refuses it before its first successful receive.
// The queue is then missing, or the credentials or permissions are wrong. Run waits out all other
// failures, also a later refusal, and [Source.Backlog] reports them.
func (s *Source) Run(ctx context.Context, sink handler.Sink) error {
	if s.configErr != nil {
		return fmt.Errorf("consume from SQS: %w", s.configErr)
	}
	if err := control.CheckWrapper(ctx, s); err != nil {
		return fmt.Errorf("consume from SQS: %w", err)
	}

	// One receive returns at most maxBatch messages. The run may have one receive in progress for every
	// 2*maxBatch messages of Prefetch, and always at least one. poll makes one of them, and the semaphore
	// helpers limits the others. With a Prefetch of 100, that gives poll and 4 helpers.
	r := &run{
		source:  s,
		batch:   min(s.config.Prefetch, maxBatch),
		room:    semaphore.NewWeighted(int64(s.config.Prefetch)),
		helpers: semaphore.NewWeighted(int64(max(s.config.Prefetch/(2*maxBatch)-1, 0))),
	}
	r.holder = leasing.NewHolder(leasing.Config{
		Sink: sink, Gate: &s.gate, Health: s.health, Room: r.room, Linger: linger, RequestTimeout: requestTimeout,
	})
	defer r.drain()
	if err := r.poll(ctx); err != nil {
		return fmt.Errorf("consume queue %q: %w", s.name, err)
	}
	return nil
}

// KeepsOrder implements [handler.OrderedSource]. It returns nil for a FIFO queue.
//
// A message's key is its message-key header, or else its message group. Producers must
// send all messages of one key to one group. A message that moves to the queue's
// dead-letter queue, or expires, no longer holds up its group.
func (s *Source) KeepsOrder() error {
	if !isFIFO(s.queue.url) {
		return fmt.Errorf("the standard queue %q does not guarantee ordering: use a FIFO queue", s.name)
	}
	return nil
}

// Backlog implements [handler.BacklogSource]. It returns SQS's estimate of the visible messages, by the
// queue's name, which costs one request. While a request of Run keeps failing, it returns that error,
// marked by [handler.BrokerDown].
func (s *Source) Backlog(ctx context.Context) (map[string]int64, error) {
	if s.configErr != nil {
		return nil, s.configErr
	}
	if err := s.health.Outage(); err != nil {
		return nil, handler.BrokerDown(fmt.Errorf("consume queue %q: %w", s.name, err))
	}
	n, err := s.queue.backlog(ctx)
	if err != nil {
		return nil, fmt.Errorf("count the messages of queue %q: %w", s.name, err)
	}
	return map[string]int64{s.name: n}, nil
}

// Pause implements [handler.Pauser]. A paused source receives and delivers no messages.
// It keeps those that it has, so other replicas do not get them.
func (s *Source) Pause() { s.gate.Pause() }

// Resume ends a pause.
func (s *Source) Resume() { s.gate.Resume() }

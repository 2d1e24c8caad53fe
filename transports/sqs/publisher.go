package sqs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
)

var _ handler.OrderedPublisher = (*Publisher)(nil)

// maxRequests limits the concurrent requests of one Publish. The SDK keeps as many idle connections by default.
const maxRequests = 10

var errBehindFailed = errors.New("an earlier message with the same key failed")

// Publisher sends messages to queues that exist. Create it with [NewPublisher]. It needs the
// permission sqs:SendMessage, and is safe for concurrent use. The package comment has the wire format.
//
// If your own KMS key encrypts the queue, the publisher also needs kms:Decrypt and
// kms:GenerateDataKey.
type Publisher struct {
	described

	client *awssqs.Client
	config PublisherConfig

	// configErr is the reason why the publisher can send nothing.
	configErr error
}

// described tells a relay the publisher's destination. The alias keeps the embedded field out of the API.
type described = relayhint.Description

// NewPublisher returns a publisher that uses client. It makes no request. [Publisher.Publish] reports an invalid config.
// A relay refuses to start with one.
func NewPublisher(client *awssqs.Client, config PublisherConfig) *Publisher {
	p := &Publisher{client: client, config: config, configErr: config.validate()}
	if client == nil {
		p.configErr = errNoClient
	}
	if p.configErr != nil {
		p.described = relayhint.Describe(relayhint.KnownDestination{Invalid: p.configErr})
		return p
	}
	name := relayhint.Queue(config.QueueURL)
	name.Target = cmp.Or(name.Target, relayhint.TargetOf(config.QueueURLOf))
	p.described = relayhint.Describe(relayhint.KnownDestination{
		Name: name,
		Place: func(msg *handler.Message) string {
			return fmt.Sprintf("queue %q", relayhint.Queue(config.queueURLOf(msg)).Target)
		},
	})
	return p
}

// KeepsOrder implements [handler.OrderedPublisher]. Messages of one key reach SQS in order,
// but only a FIFO queue delivers them so.
func (p *Publisher) KeepsOrder() bool { return true }

// Publish sends msgs in batches of up to ten, and waits for the responses until ctx ends.
//
// A message waits for the confirmation of its key's previous one, and fails if that has failed.
// If both were in one batch, SQS could accept the later message and refuse the earlier one. So each message
// of a key takes a round trip.
//
// For 5 minutes, a FIFO queue confirms and drops a repeat with the same id, fields, headers and payload.
// Only the trace context and a relay's header publish-attempt may differ.
//
// The error is permanent if SQS refuses the message's content, or if QueueURLOf returns no URL. Above 1 MiB
// with its encoding and headers, it also wraps [handler.ErrPayloadTooLarge].
//
// Throttling, a failure to connect and an invalid config are marked by [handler.BrokerDown], so a relay's events wait.
// So are a missing queue and refused access. With QueueURLOf the message may have caused these two,
// so they are only [handler.Unavailable], like timeouts and server errors.
func (p *Publisher) Publish(ctx context.Context, msgs []*handler.Message) []error {
	if p.configErr != nil {
		return slices.Repeat([]error{handler.BrokerDown(fmt.Errorf("publish to SQS: %w", p.configErr))}, len(msgs))
	}
	all := make([]*outgoing, len(msgs))
	for i, msg := range msgs {
		all[i] = p.prepare(msg)
	}

	// Each round sends at most one message of each key, and up to maxRequests batches at a time.
	for round := link(all); len(round) > 0; round = successors(round) {
		var requests errgroup.Group
		requests.SetLimit(maxRequests)
		for _, b := range batches(round) {
			requests.Go(func() error {
				p.send(ctx, b.messages)
				return nil
			})
		}
		_ = requests.Wait() // each message has its own error
	}

	results := make([]error, len(all))
	for i, m := range all {
		if m.err != nil {
			results[i] = fmt.Errorf("publish to queue %.80q: %w", queueName(m.queueURL), m.err)
		}
	}
	return results
}

// outgoing is one message of a Publish.
type outgoing struct {
	queueURL, key string

	entry types.SendMessageBatchRequestEntry
	size  int
	err   error

	// next is the following message with the same key.
	next *outgoing
}

// prepare chooses the queue of msg and encodes it. If that fails, the result holds a permanent error.
func (p *Publisher) prepare(msg *handler.Message) *outgoing {
	m := &outgoing{queueURL: p.config.QueueURL}
	if msg == nil {
		m.err = handler.Permanent(errors.New("message is nil"))
		return m
	}
	m.key, m.queueURL = string(msg.Key), p.config.queueURLOf(msg)
	err := checkURL(m.queueURL)
	if err == nil {
		m.entry, m.size, err = encode(msg, isFIFO(m.queueURL))
	}

	// In a standard queue, the group orders nothing, and lets SQS share the deliveries fairly among tenants.
	// In a FIFO queue, the group is the message's key.
	if p.config.TenantOf != nil && !isFIFO(m.queueURL) {
		if tenant := p.config.TenantOf(msg); tenant != "" {
			m.entry.MessageGroupId = new(groupID([]byte(tenant), ""))
		}
	}
	m.err = handler.Permanent(err) // nil if err is nil
	return m
}

// link chains the messages of each key, and returns those that wait for no other.
func link(all []*outgoing) (first []*outgoing) {
	last := map[string]*outgoing{}
	for _, m := range all {
		if previous := last[m.key]; previous != nil && m.key != "" {
			previous.next = m
		} else {
			first = append(first, m)
		}
		last[m.key] = m
	}
	return first
}

// successors returns the next message of each key, and passes a failure on to it.
func successors(round []*outgoing) (next []*outgoing) {
	for _, m := range round {
		if m.next == nil {
			continue
		}
		if m.err != nil {
			m.next.err = errBehindFailed
		}
		next = append(next, m.next)
	}
	return next
}

// batch is the content of one request.
type batch struct {
	messages []*outgoing
	size     int
}

// batches divides the messages that have not failed into requests. Each has one queue, and stays within SQS's
// limits on the number and the size of its messages.
func batches(round []*outgoing) (all []*batch) {
	open := map[string]*batch{}
	for _, m := range round {
		if m.err != nil {
			continue
		}
		b := open[m.queueURL]
		if b == nil || len(b.messages) == maxBatch || b.size+m.size > maxBytes {
			b = &batch{}
			open[m.queueURL], all = b, append(all, b)
		}
		b.messages, b.size = append(b.messages, m), b.size+m.size
	}
	return all
}

// send sends one batch, and sets the result of each of its messages.
func (p *Publisher) send(ctx context.Context, messages []*outgoing) {
	entries := make([]types.SendMessageBatchRequestEntry, len(messages))
	for i, m := range messages {
		entries[i] = m.entry
	}
	results, err := queue{client: p.client, url: messages[0].queueURL}.send(ctx, entries)
	for i, m := range messages {
		switch {
		case err == nil:
			m.err = p.mark(results[i])
		case classify(err) == invalid && len(messages) > 1: // SQS does not name the invalid message, so send each alone
			p.send(ctx, messages[i:i+1])
		default:
			m.err = p.mark(err)
		}
	}
}

// mark wraps err so that a relay knows whether the message has caused it: certainly (Permanent), possibly
// (Unavailable), or not (BrokerDown). It returns nil for nil.
func (p *Publisher) mark(err error) error {
	switch kind := classify(err); {
	case kind == invalid:
		return handler.Permanent(err)
	case kind == uncertain, kind == refused && p.config.QueueURLOf != nil:
		return handler.Unavailable(err)
	}
	return handler.BrokerDown(err)
}

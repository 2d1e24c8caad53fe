package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
)

var _ handler.OrderedPublisher = (*Publisher)(nil)

// maxUnconfirmed limits the messages of one Publish that wait for their confirmation.
const maxUnconfirmed = 256

// The server's codes for a message above the stream's MaxMsgSize, and for headers above 64 KB.
const (
	codeMessageSize natsjs.ErrorCode = 10054
	codeHeaderSize  natsjs.ErrorCode = 10097
)

var (
	errBehindFailed = errors.New("an earlier message with the same key failed")

	// A cluster of nats-server 2.10 notes a Nats-Msg-Id before it stores or refuses the message. Until its
	// duplicate window ends, it then answers each retry as a duplicate with the sequence number 0.
	errNotStored = errors.New("the stream reports a duplicate, but has not stored the message: it may have been full")
)

// Publisher sends messages to streams that exist. Create it with [NewPublisher], and close it after use.
// It is safe for concurrent use. The package comment has the wire format.
//
// Its user must be allowed to publish to the subjects, and to subscribe to its inbox, by default _INBOX.>.
type Publisher struct {
	described

	config     PublisherConfig
	connection *connection

	// configErr is the reason why the publisher can send nothing.
	configErr error
}

// described tells a relay the publisher's destination. The alias keeps the embedded field out of the API.
type described = relayhint.Description

// NewPublisher returns a publisher that connects with options, such as [nats.UserCredentials].
// [Publisher.Publish] makes the connection, and reports an invalid config. A relay refuses to start with one.
func NewPublisher(config PublisherConfig, options ...nats.Option) *Publisher {
	d, err := newDialer(config.URL, options)
	p := &Publisher{config: config, connection: newConnection(d), configErr: errors.Join(err, config.validate())}
	if p.configErr != nil {
		p.described = relayhint.Describe(relayhint.KnownDestination{Invalid: p.configErr})
		return p
	}
	target := cmp.Or(config.Subject, relayhint.TargetOf(config.SubjectOf))
	p.described = relayhint.Describe(relayhint.KnownDestination{
		Name:  relayhint.Destination{System: relayhint.JetStream, Addresses: strings.Split(d.hosts, ","), Target: target},
		Place: func(msg *handler.Message) string { return fmt.Sprintf("subject %q", config.subjectOf(msg)) },
	})
	return p
}

// KeepsOrder implements [handler.OrderedPublisher]. Messages of one key reach their stream in order.
func (p *Publisher) KeepsOrder() bool { return true }

// Publish sends msgs, and waits for the stream's confirmations until ctx ends. If ctx has no deadline,
// it waits 5 seconds for each. A new connection can outlast ctx by the client's [nats.Timeout] for each server.
// A write to an unresponsive server can outlast it by [nats.FlusherTimeout], here 5 seconds.
//
// A message waits for the confirmation of its key's previous one, and fails if that has failed.
// So each message of a key takes a round trip.
//
// Within its duplicate window, a stream confirms and drops a repeat with the same subject, id, fields, headers
// and payload. Only the trace context and a relay's header publish-attempt may differ.
//
// The error is permanent if SubjectOf returns an invalid subject. It is also permanent if the message or its
// headers are too large for the server or the stream, and then wraps [handler.ErrPayloadTooLarge].
//
// A missing connection and an invalid config are marked by [handler.BrokerDown], so a relay's events wait.
// So is a subject for which no stream responds. With SubjectOf the message may have caused that, so it is only
// [handler.Unavailable], like a timeout, a forbidden subject and a full stream.
func (p *Publisher) Publish(ctx context.Context, msgs []*handler.Message) []error {
	if len(msgs) == 0 {
		return nil
	}
	client, err := p.client(ctx)
	if err != nil {
		return slices.Repeat([]error{handler.BrokerDown(fmt.Errorf("publish to JetStream: %w", err))}, len(msgs))
	}

	// The client's asynchronous publish is no option: it retries single messages, which can reorder a key.
	results := make([]error, len(msgs))
	var sending errgroup.Group
	sending.SetLimit(maxUnconfirmed)
	for _, chain := range chains(msgs) {
		sending.Go(func() error {
			for n, i := range chain {
				if n > 0 && results[chain[n-1]] != nil {
					results[i] = errBehindFailed
				} else {
					results[i] = p.send(ctx, client, msgs[i])
				}
			}
			return nil
		})
	}
	_ = sending.Wait() // each message has its own error
	return results
}

// Close closes the connection, and returns nil. Calls of Publish then fail. A semel.Service calls it at its end.
func (p *Publisher) Close() error {
	p.connection.close()
	return nil
}

func (p *Publisher) client(ctx context.Context) (natsjs.JetStream, error) {
	if p.configErr != nil {
		return nil, p.configErr
	}
	conn, err := p.connection.open(ctx)
	if err != nil {
		return nil, err
	}
	return natsjs.New(conn)
}

// chains returns the indexes of the messages of each key. A message without a key has a chain of its own.
func chains(msgs []*handler.Message) (all [][]int) {
	chainOf := map[string]int{}
	for i, msg := range msgs {
		if msg != nil && len(msg.Key) > 0 {
			if n, ok := chainOf[string(msg.Key)]; ok {
				all[n] = append(all[n], i)
				continue
			}
			chainOf[string(msg.Key)] = len(all)
		}
		all = append(all, []int{i})
	}
	return all
}

// send publishes one message, and waits for its confirmation.
func (p *Publisher) send(ctx context.Context, client natsjs.JetStream, msg *handler.Message) error {
	if msg == nil {
		return handler.Permanent(errors.New("publish to JetStream: message is nil"))
	}
	subject := p.config.subjectOf(msg)
	out, err := encode(msg, subject)
	if err != nil {
		return handler.Permanent(fmt.Errorf("publish to JetStream: %w", err))
	}
	ack, err := client.PublishMsg(ctx, out)
	if err == nil && ack.Sequence == 0 {
		err = errNotStored
	}
	if err != nil {
		return fmt.Errorf("publish to subject %.80q: %w", subject, p.mark(p.connection.explain(err)))
	}
	return nil
}

// mark wraps err so that a relay knows whether the message has caused it: certainly (Permanent), possibly
// (Unavailable), or not (BrokerDown).
func (p *Publisher) mark(err error) error {
	refusal, isRefused := errors.AsType[*natsjs.APIError](err)
	switch {
	case errors.Is(err, nats.ErrMaxPayload), isRefused && (refusal.ErrorCode == codeMessageSize || refusal.ErrorCode == codeHeaderSize):
		return handler.Permanent(fmt.Errorf("%w: %w", handler.ErrPayloadTooLarge, err))
	case errors.Is(err, errNotConnected):
		return handler.BrokerDown(err)
	case errors.Is(err, natsjs.ErrNoStreamResponse):
		err = fmt.Errorf("no stream stores this subject, or its stream has no leader: %w", err)
		if p.config.SubjectOf == nil {
			return handler.BrokerDown(err)
		}
	}
	return handler.Unavailable(err)
}

package sqs

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/semel-go/semel/handler"
)

// Limits of SQS itself.
const (
	maxBatch      = 10
	maxAttributes = 10
	maxBytes      = 1 << 20 // of a message with its attributes, and also of a batch
	maxWaitTime   = 20 * time.Second
)

const maxPrefetch = 10_000

// SourceConfig configures a [Source]. QueueURL is required.
type SourceConfig struct {
	// QueueURL is the URL of an existing queue to consume from. The URL of a FIFO queue ends in
	// ".fifo".
	QueueURL string

	// UnwrapSNS makes the source remove the JSON envelope that an SNS subscription adds when raw
	// message delivery is off. The envelope's Message becomes the payload. Its attributes become
	// headers, and the source adds the headers sns-topic-arn and sns-subject. If the message has no
	// id or time of its own, the MessageId and Timestamp from SNS are used. That id stays the same
	// after a redrive, but if a producer publishes the message again, the copy has a new id.
	//
	// A body without such an envelope is left unchanged. The envelope's signature is not checked.
	// With raw message delivery there is no envelope, so the id from SNS is not available.
	//
	// Set this option and UnwrapEventBridge before the first message arrives. If a dead letter was
	// stored with its envelope, a replay does not remove the envelope.
	UnwrapSNS bool

	// UnwrapEventBridge makes the source remove the EventBridge envelope from each event, after
	// removing any SNS envelope if UnwrapSNS is set. The event's detail becomes the payload. Its
	// id, detail-type, source and time are used unless the message's headers provide those fields.
	// Its account, region, resources and replay-name become the headers eventbridge-account,
	// eventbridge-region, eventbridge-resource and eventbridge-replay-name. All other fields are
	// dropped.
	//
	// If a producer sends an event again, the copy has a new id. An event that is replayed from an
	// archive, or copied to another region, may also have a new id.
	//
	// The EventBridge rule must pass on the whole event, without an input path or a transformer. A
	// body that is not such an event is left unchanged.
	UnwrapEventBridge bool

	// FallBackToMessageID uses the SQS MessageId to identify a message that has no other id. That
	// id changes after a redrive from a dead-letter queue, and when a producer sends the message
	// again, so such a duplicate is processed again. By default, a message without an id becomes a
	// dead letter.
	FallBackToMessageID bool

	// Prefetch is the maximum number of received messages that the source keeps at a time, from 1
	// to 10,000. Each message can be up to 1 MiB in size. While the queue has a backlog, the source
	// runs one concurrent receive request for every 20 messages of Prefetch. Defaults to 200.
	Prefetch int

	// WaitTime is the duration of a long poll, in whole seconds from 1 to 20. An idle source makes
	// one billed receive request in each such period, and its shutdown can take that long. If your
	// HTTP client has a timeout, it must be longer than this time. Defaults to 5 s.
	WaitTime time.Duration

	// Logger receives the source's log messages. Defaults to [slog.Default].
	Logger *slog.Logger
}

func (c SourceConfig) withDefaults() SourceConfig {
	c.Prefetch = cmp.Or(c.Prefetch, 200)
	c.WaitTime = cmp.Or(c.WaitTime, 5*time.Second)
	c.Logger = cmp.Or(c.Logger, slog.Default())
	return c
}

func (c SourceConfig) validate() error {
	errs := []error{checkURL(c.QueueURL)}
	if c.Prefetch < 1 || c.Prefetch > maxPrefetch {
		errs = append(errs, fmt.Errorf("SourceConfig.Prefetch is %d; it must be from 1 to %d", c.Prefetch, maxPrefetch))
	}
	if c.WaitTime < time.Second || c.WaitTime > maxWaitTime || c.WaitTime%time.Second != 0 {
		errs = append(errs, fmt.Errorf("SourceConfig.WaitTime is %s; it must be whole seconds from 1s to %s", c.WaitTime, maxWaitTime))
	}
	return errors.Join(errs...)
}

// PublisherConfig configures a [Publisher]. Either QueueURL or QueueURLOf must be set.
type PublisherConfig struct {
	// QueueURL is the URL of the queue to which all messages are sent. The URL of a FIFO queue ends
	// in ".fifo".
	QueueURL string

	// QueueURLOf returns the URL of the queue to send each message to. It must be safe for
	// concurrent use, and must not change the message.
	QueueURLOf func(*handler.Message) string

	// TenantOf returns the message group id that SQS fair queues use to identify a message's tenant
	// in a standard queue. If the result is empty, the message has no group. A result that SQS
	// would reject is hashed, as "Wire format" in the package documentation describes for keys. The
	// function is not called for a FIFO queue, where the group is the message's key. It must be
	// safe for concurrent use. Defaults to no group.
	TenantOf func(*handler.Message) string
}

func (c PublisherConfig) queueURLOf(msg *handler.Message) string {
	if c.QueueURLOf != nil {
		return c.QueueURLOf(msg)
	}
	return c.QueueURL
}

func (c PublisherConfig) validate() error {
	switch {
	case c.QueueURLOf == nil:
		return checkURL(c.QueueURL)
	case c.QueueURL != "":
		return errors.New("PublisherConfig has both QueueURL and QueueURLOf; set only one")
	}
	return nil
}

func checkURL(queueURL string) error {
	if queueName(queueURL) == "" {
		return errors.New("QueueURL must have the form https://host/account/queue; a name or an ARN is not enough")
	}
	return nil
}

// queueName returns "" if queueURL is not the URL of a queue.
func queueName(queueURL string) string {
	u, err := url.Parse(queueURL)
	// A queue's path never has an @. It would be the end of a password with a slash that is not escaped.
	if err != nil || u.Host == "" || strings.Contains(u.Path, "@") {
		return ""
	}
	_, name := path.Split(u.Path)
	return name
}

func isFIFO(queueURL string) bool { return strings.HasSuffix(queueURL, ".fifo") }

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
	// QueueURL is the queue to consume, which must exist. The URL of a FIFO queue ends in ".fifo".
	QueueURL string

	// UnwrapSNS reads the JSON envelope of an SNS subscription without raw message delivery.
	// Its Message becomes the payload, and its attributes become headers, beside sns-topic-arn
	// and sns-subject. SNS's MessageId and Timestamp apply unless the message has its own.
	// That id survives a redrive, but a producer that publishes again gets a new one.
	//
	// A body without such an envelope stays unchanged. The signature is not checked.
	// Raw message delivery has no envelope, and so lacks SNS's id.
	//
	// Set this option and UnwrapEventBridge before the first message arrives. A dead letter that
	// was stored with its envelope is not unwrapped in a replay.
	UnwrapSNS bool

	// UnwrapEventBridge reads an EventBridge event, also inside an unwrapped SNS envelope.
	// Its detail becomes the payload. Its id, detail-type, source and time apply unless
	// headers give these fields. The headers eventbridge-account, eventbridge-region, eventbridge-resource and
	// eventbridge-replay-name hold its account, region, resources and replay-name. Further fields are dropped.
	// A producer that puts an event again gets a new id. A replay from an archive, or a copy in another
	// region, may get one too.
	//
	// The rule must pass on the whole event, without an input path or transformer. A body that is
	// not such an event stays unchanged.
	UnwrapEventBridge bool

	// FallBackToMessageID identifies a message that has no other id by SQS's MessageId.
	// A redrive from a dead-letter queue changes that id, and so does a producer's retry.
	// Such a duplicate is processed again. By default, a message without an id becomes a dead letter.
	FallBackToMessageID bool

	// Prefetch is the maximum number of messages that the source holds, from 1 to 10,000.
	// Each has up to 1 MiB. Under a backlog, the source runs one concurrent receive for every 20 messages
	// of Prefetch. Defaults to 200.
	Prefetch int

	// WaitTime is the duration of a long poll, in whole seconds from 1 to 20. An idle source
	// pays for one receive in that time, and its shutdown can take as long. A timeout of your
	// HTTP client must be longer. Defaults to 5 s.
	WaitTime time.Duration

	// Logger defaults to [slog.Default].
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
	// QueueURL is the queue of all messages. The URL of a FIFO queue ends in ".fifo".
	QueueURL string

	// QueueURLOf returns the queue of each message. It must be safe for concurrent use,
	// and must not change the message.
	QueueURLOf func(*handler.Message) string

	// TenantOf returns the message group for a standard queue, by which SQS's fair queues tell tenants apart.
	// An empty result sets no group. A result that SQS would refuse is hashed like a key: see the package
	// comment. TenantOf is not called for a FIFO queue, whose group is the key. It must be safe for concurrent
	// use. Defaults to no group.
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

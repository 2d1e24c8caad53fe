package jetstream

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"unicode"

	"github.com/semel-go/semel/handler"
)

const (
	maxPrefetch = 10_000

	// maxName is the server's limit for the name of a stream or a consumer.
	maxName = 255

	// maxSubject leaves room for the rest of a protocol line. By default, the server closes a connection that
	// sends a line above 4,096 bytes.
	maxSubject = 3_000
)

// SourceConfig configures a [Source]. URL, Stream and Consumer are required.
type SourceConfig struct {
	// URL is the address of a NATS server, such as nats://localhost:4222, or a comma-separated list
	// of addresses.
	URL string

	// Stream and Consumer are the names of the stream and its durable pull consumer, which must
	// already exist. All instances of your service share that JetStream consumer.
	Stream, Consumer string

	// Ordered declares that the JetStream consumer's MaxAckPending is 1, as required for Strict
	// ordering. Run verifies this. JetStream then delivers only one message at a time, however many
	// instances of your service you run.
	Ordered bool

	// FallBackToPosition uses a message's position in the stream to identify it if the message has
	// no id. The source then sets Origin.Position, which consists of the stream, the sequence
	// number and the time at which the message was stored. If a producer sends a message again, the
	// copy has a new position, and is processed again. By default, a message without an id becomes
	// a dead letter.
	FallBackToPosition bool

	// Prefetch is the maximum number of unacknowledged messages in this source, from 1 to 10,000.
	// The JetStream consumer's MaxAckPending limits the total for all instances of your service.
	// Defaults to 200.
	Prefetch int

	// Logger receives the source's log messages. Defaults to [slog.Default].
	Logger *slog.Logger
}

func (c SourceConfig) withDefaults() SourceConfig {
	c.Prefetch = cmp.Or(c.Prefetch, 200)
	c.Logger = cmp.Or(c.Logger, slog.Default())
	return c
}

func (c SourceConfig) validate() error {
	errs := []error{checkName("Stream", c.Stream), checkName("Consumer", c.Consumer)}
	if c.Prefetch < 1 || c.Prefetch > maxPrefetch {
		errs = append(errs, fmt.Errorf("SourceConfig.Prefetch is %d; it must be from 1 to %d", c.Prefetch, maxPrefetch))
	}
	return errors.Join(errs...)
}

func checkName(field, name string) error {
	if name == "" || len(name) > maxName || strings.ContainsAny(name, `.*>/\`) || strings.ContainsFunc(name, isBlank) {
		return fmt.Errorf("SourceConfig.%s is %.80q; it must be a name of 1 to %d bytes, without spaces, dots, wildcards or slashes", field, name, maxName)
	}
	return nil
}

// PublisherConfig configures a [Publisher]. You must set URL, and either Subject or SubjectOf.
type PublisherConfig struct {
	// URL is the address of a NATS server, such as nats://localhost:4222, or a comma-separated list
	// of addresses.
	URL string

	// Subject is the subject to which all messages are published. It must belong to a stream. It
	// can be at most 3,000 bytes long, must not contain spaces or wildcards, and must not begin
	// with "$".
	Subject string

	// SubjectOf returns the subject to publish each message to. It must be safe for concurrent use,
	// and must not change the message.
	SubjectOf func(*handler.Message) string
}

func (c PublisherConfig) subjectOf(msg *handler.Message) string {
	if c.SubjectOf != nil {
		return c.SubjectOf(msg)
	}
	return c.Subject
}

func (c PublisherConfig) validate() error {
	switch {
	case (c.Subject == "") == (c.SubjectOf == nil):
		return errors.New("PublisherConfig needs exactly one of Subject and SubjectOf")
	case c.SubjectOf == nil:
		return checkSubject(c.Subject)
	}
	return nil
}

// checkSubject also refuses the subjects of the server's API, where a message could purge or delete a stream.
func checkSubject(subject string) error {
	if len(subject) > maxSubject || strings.HasPrefix(subject, "$") {
		return fmt.Errorf(`the subject %.80q must have at most %d bytes, and must not begin with "$"`, subject, maxSubject)
	}
	for token := range strings.SplitSeq(subject, ".") {
		if token == "" || token == "*" || token == ">" || strings.ContainsFunc(token, isBlank) {
			return fmt.Errorf("the subject %.80q must have no empty part, space or wildcard", subject)
		}
	}
	return nil
}

func isBlank(r rune) bool { return r == ' ' || unicode.IsControl(r) }

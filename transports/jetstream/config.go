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
	// URL names a server, such as nats://localhost:4222, or several with commas between them.
	URL string

	// Stream and Consumer name a durable pull consumer, which must exist. All replicas of a service share it.
	Stream, Consumer string

	// Ordered states that the consumer's MaxAckPending is 1, as Strict ordering needs. Run verifies that.
	// JetStream then delivers one message at a time, to all replicas together.
	Ordered bool

	// FallBackToPosition sets Origin.Position, by which the inbox identifies a message without an id.
	// The position is the stream, the sequence number and the time of storing. A producer's retry has a new
	// one, and is processed again. By default, a message without an id becomes a dead letter.
	FallBackToPosition bool

	// Prefetch is the maximum number of messages that the source holds, from 1 to 10,000. The consumer's
	// MaxAckPending limits those of all replicas together. Defaults to 200.
	Prefetch int

	// Logger defaults to [slog.Default].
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

// PublisherConfig configures a [Publisher]. URL is required, and either Subject or SubjectOf.
type PublisherConfig struct {
	// URL names a server, such as nats://localhost:4222, or several with commas between them.
	URL string

	// Subject is the subject of all messages. A stream must store it. It has at most 3,000 bytes, has no
	// spaces or wildcards, and does not begin with "$".
	Subject string

	// SubjectOf returns the subject of each message. It must be safe for concurrent use,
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

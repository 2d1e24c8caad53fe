package kafka

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// fatal lists the errors that end Run, with advice for the operator. All other
// errors are retried.
var fatal = [...]struct {
	err  *kerr.Error
	todo string
}{
	{kerr.TopicAuthorizationFailed, "grant the client Read and Describe on the topic"},
	{kerr.GroupAuthorizationFailed, "grant the client Read on the consumer group"},
	{kerr.ClusterAuthorizationFailed, "grant the client access to the cluster"},
	{kerr.SaslAuthenticationFailed, "check the user and the password given with kgo.SASL"},
	{kerr.UnsupportedSaslMechanism, "use a mechanism with kgo.SASL that the brokers accept"},
	{kerr.InvalidTopicException, "correct the name in SourceConfig.Topics"},
	{kerr.InvalidGroupID, "correct SourceConfig.Group"},
	{kerr.InvalidSessionTimeout, "choose a kgo.SessionTimeout between the brokers' group.min.session.timeout.ms and group.max.session.timeout.ms"},
	{kerr.InconsistentGroupProtocol, "give all members the same balancers with kgo.Balancers, or wait for a stopped member's session timeout; use the group only for consumers"},
	{kerr.FencedInstanceID, "another process runs with the same kgo.InstanceID: give every process its own"},
	// Only with kgo.NoResetOffset.
	{kerr.OffsetOutOfRange, "the committed offset is no longer in the log: set the group's offset, or remove kgo.NoResetOffset"},
	// The client reports this error only after enough retries to rule out a topic that is being created.
	{kerr.UnknownTopicID, "the topic was deleted or recreated: restart to consume the new one"},
}

// classify reports whether err is fatal and, if so, returns the advice for it. If a login has succeeded
// before, a refused one is fatal only once the refusals last: see [logins].
func (m *member) classify(err error) (todo string, isFatal bool) {
	if errors.Is(err, kerr.SaslAuthenticationFailed) && !m.logins.refused() {
		return "", false
	}
	for _, f := range fatal {
		if errors.Is(err, f.err) {
			return f.todo, true
		}
	}
	return "", false
}

// fetchFailed handles an error that the client returned from a poll. An error of the
// whole client has no topic.
func (m *member) fetchFailed(p partition, err error) {
	var loss *kgo.ErrDataLoss
	var session *kgo.ErrGroupSession
	todo, isFatal := m.classify(err)
	switch {
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded), errors.Is(err, kgo.ErrClientClosed):
		// a poll that was interrupted
	case errors.Is(err, kerr.UnreleasedInstanceID):
		// With the group protocol of KIP-848, a killed process keeps its static member id until its session
		// ends. The client retries the join.
		m.report.log(slog.LevelWarn, "the instance id is in use; waiting for its session to end", err,
			slog.String("todo", "if this outlasts the group's session timeout, give every process its own kgo.InstanceID"))
	case errors.As(err, &session) && isFatal:
		m.fail(fmt.Errorf("join the group: %w: %s", session.Err, todo))
	case errors.As(err, &session):
		m.report.problem("consumer group session failed; rejoining", session.Err,
			"check the brokers' health and whether handlers delay rebalances")
	case errors.As(err, &loss):
		m.report.problem("the brokers lost records", err, "see the brokers' logs: an unclean leader election loses records")
	case p.topic == "" && isFatal:
		m.fail(fmt.Errorf("fetch records: %w: %s", err, todo))
	case p.topic == "":
		m.report.problem("fetch failed; retrying", err, "check that the client's TLS, SASL and size limits match the brokers")
	case isFatal:
		m.fail(fmt.Errorf("fetch %s/%d: %w: %s", p.topic, p.id, err, todo))
	default:
		m.report.problem("partition fetch failed; retrying", err, "check the brokers' health",
			slog.String("topic", p.topic), slog.Int("partition", int(p.id)))
	}
}

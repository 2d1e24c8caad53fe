package kafka

import (
	"crypto/x509"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/internal/testkit"
)

// The client returns a lasting TLS error from a poll, without a topic. The log blamed
// partition -1, and sent the operator to the brokers' health.
func TestFetchFailed_WithoutATopic(t *testing.T) {
	t.Parallel()

	var log testkit.Log
	m := &member{report: newReport(log.Logger(slog.LevelInfo), "shipping", &health{})}

	kgo.NewErrFetch(x509.UnknownAuthorityError{}).EachError(func(topic string, id int32, err error) {
		m.fetchFailed(partition{topic, id}, err)
	})

	require.True(t, log.Has("fetch failed; retrying", "TLS, SASL"), log.String())
	require.NotContains(t, log.String(), "partition")
}

package outbox

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

func TestRelayConfig_Defaults(t *testing.T) {
	t.Parallel()

	cfg := RelayConfig{}.withDefaults()

	require.Regexp(t, `.+/[0-9]+$`, cfg.Name)
	require.NotNil(t, cfg.Logger)
	cfg.Name, cfg.Logger = "", nil
	require.Equal(t, RelayConfig{
		Schema: "semel", Batch: 100, Window: 1000, Lease: time.Minute, AttemptTimeout: 5 * time.Second,
		RetryDelay: time.Second, RetryMaxDelay: 30 * time.Second, MaxAge: 24 * time.Hour, Poll: time.Second,
		MaxBlocked: 1000, Retention: 7 * 24 * time.Hour, ArchiveRetention: 3650 * 24 * time.Hour, StatementTimeout: 10 * time.Second,
		Quarantine: Hold, Done: Mark,
	}, cfg)
}

type slowPublisher struct{ handler.Publisher }

func (slowPublisher) AttemptTimeout() time.Duration { return 25 * time.Second }

// The short lease replaces no lease that a user has set, and cuts no attempt short.
func TestRelayConfig_ShortLease(t *testing.T) {
	t.Parallel()

	require.Equal(t, 12*time.Second, RelayConfig{}.shortLease(nil))
	require.Equal(t, time.Minute, RelayConfig{Lease: time.Minute}.shortLease(nil))
	require.Equal(t, time.Minute, RelayConfig{AttemptTimeout: 6 * time.Second}.shortLease(nil))
	require.Equal(t, time.Minute, RelayConfig{}.shortLease(slowPublisher{}))
	require.Equal(t, 25*time.Second, RelayConfig{}.withDefaultsFor(slowPublisher{}).AttemptTimeout)
}

// A RetryDelay of one minute was refused for a RetryMaxDelay that the user had never set.
func TestRelayConfig_DefaultsFitTheSettings(t *testing.T) {
	t.Parallel()

	for _, d := range []time.Duration{time.Minute, 100 * time.Millisecond, 9 * time.Second, 48 * time.Hour} {
		for _, cfg := range []RelayConfig{
			{RetryDelay: d},
			{RetryMaxDelay: d},
			{Lease: d},
			{AttemptTimeout: d},
			{MaxAge: d},
			{MaxAge: d + time.Second, RetryDelay: d},
			{MaxAge: d + time.Second, AttemptTimeout: d},
		} {
			require.NoError(t, cfg.withDefaults().validate(minConnections), "%+v", cfg)
			require.NoError(t, cfg.withDefaultsFor(slowPublisher{}).validate(minConnections), "%+v", cfg)
		}
	}
}

package kafka

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Only an unbroken series of refusals ends a Run that has logged in before.
func TestLogins(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		m := &member{logins: logins{patience: NewSource(SourceConfig{}).loginPatience}}
		connect := func(err error) { m.logins.OnBrokerConnect(kgo.BrokerMetadata{}, 0, nil, err) }
		isFatal := func(err error) bool {
			_, isFatal := m.classify(err)
			return isFatal
		}
		refuseForTwoMinutes := func(why string) {
			for range 120 {
				connect(kerr.SaslAuthenticationFailed)
				require.False(t, isFatal(kerr.SaslAuthenticationFailed), why)
				time.Sleep(time.Second)
			}
		}

		connect(kerr.SaslAuthenticationFailed)
		require.True(t, isFatal(kerr.SaslAuthenticationFailed), "no login has succeeded")

		connect(nil)
		refuseForTwoMinutes("a login has succeeded")
		connect(nil)
		refuseForTwoMinutes("an accepted login ends the series")
		time.Sleep(refusalGap)
		require.True(t, isFatal(kerr.TopicAuthorizationFailed), "other errors do not wait")
		refuseForTwoMinutes("a gap ends the series")

		require.True(t, isFatal(kerr.SaslAuthenticationFailed), "the series has lasted two minutes")
	})
}

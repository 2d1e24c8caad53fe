package systemtest_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// Processes were killed repeatedly with a full prefetch, and messages
// were lost or took effect twice (wolverine#4162). SIGKILL in mid
// batch (parallel-consumer#826).
func TestKill_Repeatedly(t *testing.T) {
	services.Long(t)
	eachBroker(t, func(t *testing.T, kind string) {
		const total, kills = 2000, 3
		b := setup(t, kind, destination{partitions: 3})
		sent := messages(0, total)
		send(t, b.broker, sent...)
		sourceSpec := b.broker.sourceSpec()

		for range kills {
			before := b.count(t)
			c := b.spawn(t, sourceSpec)
			b.awaitEffects(t, before+101)
			c.Kill()
			require.Less(t, b.count(t), total-200, "the child was killed in the middle of its work")
		}
		last := b.spawn(t, sourceSpec)
		b.awaitEffects(t, total)
		last.Finish(t)
		b.consumeRest(t)

		b.requireOneEffectEach(t, ids(sent))
		require.Empty(t, b.letters(t))
	})
}

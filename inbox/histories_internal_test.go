package inbox

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/policy"
)

func TestStalledSet(t *testing.T) {
	t.Parallel()

	var s stalledSet
	for id := range byte(2 * policy.ManyStalled) {
		require.Equal(t, min(int(id)+1, policy.ManyStalled), s.count(0, dedup.ID{id}, dedup.ID{id}), "a message counts once")
	}
	require.Zero(t, s.count(1), "a handled message resets the count")
}

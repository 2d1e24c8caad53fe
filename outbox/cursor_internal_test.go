package outbox

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Without a cap, one read of seven seconds would delay other topics for more
// than a minute.
func TestReader_PaceIsBounded(t *testing.T) {
	t.Parallel()

	one, two := map[string]*stream{"a": {}}, map[string]*stream{"a": {}, "b": {}}
	for _, streams := range []map[string]*stream{one, two} {
		r := &reader{relayRun: &relayRun{Relay: &Relay{cfg: RelayConfig{Poll: time.Second}}, streams: streams}}
		require.LessOrEqual(t, r.pace(&cursor{readState: &readState{took: time.Millisecond}}), 50*time.Millisecond)
		require.LessOrEqual(t, r.pace(&cursor{readState: &readState{took: 500 * time.Millisecond}}), time.Second)
		require.LessOrEqual(t, r.pace(&cursor{readState: &readState{took: 7 * time.Second}}), 7*time.Second)
	}
}

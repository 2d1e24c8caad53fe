package inbox

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/availability"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/testkit/services"
)

func taskWithoutDatabase() *inflight {
	in := &Inbox{intake: &intake{database: &availability.Database{}}, batcher: &batcher{cfg: &Config{}}}
	return in.newInflight(&handler.Message{ID: "evt_1"}, policy.Source)
}

// If one message in a hundred is a duplicate, none joins a read, and the shortcut allocates nothing.
func TestShortcut_IdleAllocatesNothing(t *testing.T) { //nolint:paralleltest // AllocsPerRun forbids it
	services.Slow(t)
	m := taskWithoutDatabase()

	allocs := testing.AllocsPerRun(1, func() {
		for i := range 1000 {
			m.in.shortcut.arrive(&m.Item, &m.place)
			res := m.in.shortcut.find(t.Context(), &m.Item, &m.place, &m.entry)
			if i%100 == 0 {
				res.Kind = result.Recorded
			}
			m.in.shortcut.count(res, &m.place)
		}
	})

	require.Zero(t, allocs)
}

// If each copy follows its original at once, reads find nothing. Such duplicates must not keep them going.
func TestShortcut_MissedDuplicatesEndIt(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	m := taskWithoutDatabase()
	m.in.shortcut.share.Store(allDuplicates)
	m.place.missed = true

	for range 3 * shareWindow {
		m.in.shortcut.count(result.Result{Kind: result.Recorded}, &m.place)
	}

	require.False(t, m.in.shortcut.isOn())
}

// After a failed read, the reads that have waited for it are not sent. Each would wait for the same timeout.
func TestShortcut_NoReadAfterAFailure(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := &duplicateShortcut{reading: make(chan struct{}, 1)} // a failure leaves the share at 0
	waiting := s.join(dedup.ID{}).read

	require.NoError(t, s.send(t.Context(), waiting))

	require.False(t, isClosed(waiting.done))
}

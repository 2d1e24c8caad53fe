package relay

import (
	"crypto/rand"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Every write causes a hint. It wakes a resting reader at once, but under steady traffic the
// reader keeps its delay, so that batches form.
func TestHint_KeepsBatches(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name         string
		taken        int
		hintAt, want time.Duration
	}{
		{name: "AtRest", hintAt: time.Second, want: time.Second},
		{name: "Steady", taken: 1, want: quickPoll},
		{name: "Busy", taken: 100, want: busyPoll},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				began, hinted := time.Now(), newSignal()
				r := &reader{state: &state{}, pollInterval: pollInterval{longest: time.Hour, delay: time.Hour, polled: began}}
				time.AfterFunc(tt.hintAt, hinted.send)

				r.wait(t.Context(), r.pollInterval.after(tt.taken, began), nil, hinted)

				require.Equal(t, tt.want, time.Since(began))
				require.Equal(t, quickPoll, r.pollInterval.after(0, time.Now()), "the commit may still be to come")
			})
		})
	}
}

// Another process owns most shards, so the hint must reach it through the database.
func TestHint_ReachesOtherProcesses(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	other := listenAs(t, *b.env, b.cfg.Schema)
	other.awaitWake(t)
	var running sync.WaitGroup
	running.Go(func() { b.hints.run(t.Context()) })
	t.Cleanup(running.Wait)

	testkit.Await(t, "the hint", func() bool {
		Hint(b.cfg.Schema)
		return len(other.hinted) > 0
	})
	require.Empty(t, other.written, "a full wake-up would cut batches short")
}

// Each tenant has a database with the same schema. One write must not make all their relays poll.
func TestHint_ManyDatabases(t *testing.T) {
	t.Parallel()

	name := rand.Text()
	for i := range maxHinted + 1 {
		h := &hintReceiver{env: &env{cfg: Config{Schema: name}}, reader: newSignal()}
		h.register()
		t.Cleanup(h.unregister)
		Hint(name)
		require.Equal(t, i < maxHinted, len(h.reader) > 0)
	}
}

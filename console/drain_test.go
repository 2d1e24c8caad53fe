package console_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// dropper drops the garbage of a ledger, by a discard or a removal.
type dropper struct {
	*consoletest.Ledger
	url, button, did string
}

func eachDropper(t *testing.T, test func(t *testing.T, d dropper)) {
	t.Helper()
	services.Slow(t)
	for _, d := range []dropper{{button: "Discard", did: "discarded"}, {button: "Remove", did: "removed"}} {
		t.Run(d.button, func(t *testing.T) {
			t.Parallel()
			d.Ledger = consoletest.NewLedger(t, d.button == "Remove")
			_, d.url = serve(t, d.NewPool(t, 4), console.Config{Schema: d.Schema, Authorize: consoletest.Authorize})
			test(t, d)
		})
	}
}

// offer opens the page with the form for the garbage.
func (d dropper) offer(t *testing.T, operator string) *page {
	t.Helper()
	v := visit(t, d.url+"/"+operator+"/")
	if d.button == "Remove" {
		return v.get("waiting").follow("remove the messages of this cause")
	}
	return v.get("").follow("Key “a” of").follow("decide once for the whole cause")
}

// One in a hundred messages of a busy key is garbage, and more keep arriving. The page counts the messages
// behind the first, and one decision drops all the garbage that was stored before it.
func TestDrain_BusyKey(t *testing.T) {
	t.Parallel()

	services.EachBatchSize(t, func(t *testing.T, maxBatch int) {
		eachDropper(t, func(t *testing.T, d dropper) {
			d.Config.MaxBatch = maxBatch
			verify := d.BusyKey(t)

			offer := d.offer(t, "ann").says(http.StatusOK, "399 messages are waiting behind them")
			offer.press(d.button, "confirm", "399", "drain", "1").says(http.StatusBadRequest, "type 1")
			d.offer(t, "viewer").press(d.button, "confirm", "1", "drain", "1").says(http.StatusForbidden)
			offer.press(d.button, "confirm", "1", "drain", "1").await("4 messages " + d.did + " in all")
			verify()
			offer.press(d.button, "confirm", "1", "drain", "1").says(http.StatusConflict, "ann decided first")

			// Without the request, a decision drops only the later garbage, which now blocks the key.
			d.Add(t, "a", 9000, consoletest.Garbage) // it waits behind that
			d.offer(t, "ann").press(d.button, "confirm", "1").await("Any messages behind them continue")
			d.AwaitFailed(t, 1)
			require.Len(t, d.Dropped(t), 5)
		})
	})
}

// A message behind the garbage dies of another cause. The job's page leads to that letter. After its discard,
// the job continues.
func TestDrain_ShowsAnotherCause(t *testing.T) {
	t.Parallel()

	eachDropper(t, func(t *testing.T, d dropper) {
		d.Add(t, "a", 0, consoletest.Garbage, consoletest.Refused, consoletest.Garbage)
		d.Replica(t)
		d.AwaitFailed(t, 1)

		job := d.offer(t, "ann").press(d.button, "confirm", "1", "drain", "1").await("Stopped: 1 message "+d.did).
			says(http.StatusOK, "blocked by another cause", "2 messages are still waiting", "the account is closed")
		job.follow("a dead letter").press("Discard")
		job.press("Continue").await("2 messages " + d.did + " in all")
	})
}

package inboxmodel_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
)

const (
	// webhooksEvery selects the seeds whose processes only call Store, as a webhook endpoint does.
	webhooksEvery = 7

	// hangUpEvery selects the calls of Store whose caller hangs up.
	hangUpEvery = 5

	// hangUpWait gives the statement of such a caller time to commit.
	hangUpWait = 50 * time.Millisecond
)

// notWithWebhooks holds the settings that these seeds omit, so that they test the default path of a webhook.
var notWithWebhooks = features{strict, viaInbox, batches}

// Bursts of one key arrive at an idle process. Their messages must run in order, also if they find no room
// or if the caller of the first has hung up.
func TestMixed_Webhooks(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name     string
		settings features
		bursts   []int
	}{
		{name: "NoRoom", settings: features{byStore, smallWindows}, bursts: slices.Repeat([]int{1, 15}, 8)},

		// With its repeat, each later burst has hangUpEvery calls. So it is always the first that hangs up.
		{name: "HangUps", settings: features{byStore, hangUps}, bursts: []int{1, 1, 1, 1, 4, 4, 4}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			d, h, th := &drawer{}, history{Settings: tt.settings}, newTheatre(t, 1)
			for _, size := range tt.bursts {
				burst := make([]sent, size)
				for i := range burst {
					burst[i] = d.plainMessage("a")
				}
				h.Steps = append(h.Steps, step{Do: send, Messages: burst}, step{Do: settle})
			}

			require.Zero(t, th.play(h), "PROMISE BROKEN")
		})
	}
}

// withWebhooks makes Store the only way into the processes of some seeds. Otherwise few histories would
// combine it with the default settings. A deploy may end that.
func withWebhooks(seed uint64, h history) history {
	if seed%webhooksEvery != 0 || h.Settings.has(autoRecover) {
		return h
	}
	d := &drawer{Rand: rand.New(rand.NewPCG(seed, 4))}
	h.Settings = asWebhooks(h.Settings)
	if d.chance(0.5) {
		h.Settings = append(h.Settings, hangUps)
	}
	for i, s := range h.Steps {
		if s.Do == reconfigure && d.chance(0.7) {
			h.Steps[i].Settings = asWebhooks(s.Settings)
		}
	}
	return h
}

func asWebhooks(settings features) features {
	return append(slices.DeleteFunc(slices.Clone(settings), slices.Concat(notWithWebhooks, loopWays).has), byStore)
}

// store calls Store. A caller that hangs up does so once the message is on its way to the database. That is
// no fault of the service, so the checker still requires the order.
func (c *consumer) store(msg *handler.Message) error {
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	c.stores++
	if c.w.History.Settings.has(hangUps) && c.stores%hangUpEvery == 0 {
		c.link.afterWriteOf(nameHeader, func() {
			cancel()
			time.Sleep(hangUpWait)
		})
		defer c.link.afterWriteOf("", nil)
	}
	_, err := c.Store(ctx, msg)
	return err
}

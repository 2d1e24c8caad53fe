package systemtest_test

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/release"
)

// During a hold, a partition moves to an old process that is not held. It overtakes nothing.
func TestUpgrade_Backlogs(t *testing.T) {
	t.Parallel()

	binary := release.Last.Build(t, "testdata/consumer/main.go")
	for _, ordering := range allOrderings {
		t.Run(ordering.String(), func(t *testing.T) {
			t.Parallel()

			b, p, sent := setup(t, onKafka, destination{}), newBank(t, "held", http.StatusTooManyRequests), behindHeld(3, 18)
			sent = append(sent, payments("other", 1, 1)...)
			cfg, topic := inbox.Config{Ordering: ordering}, b.broker.sourceSpec().Topic
			send(t, b.broker, sent[:9]...)
			r := b.start(t, b.payer(t, p), cfg)
			testkit.Await(t, "repeated refusals", func() bool { _, n := p.seen(); return n > 6 })
			b.storeAndWork(t, b.payer(t, p), cfg)

			old := exec.CommandContext(t.Context(), binary, b.URL, b.Schema, consumer, strings.Join(topic.Brokers, ","), topic.Group, topic.Name, ordering.String())
			old.Stderr = b.log
			require.NoError(t, old.Start())
			t.Cleanup(func() { _ = old.Wait() })
			r.finish(t)
			send(t, b.broker, sent[9:]...)
			testkit.Await(t, "the last message", func() bool { return b.effects(t)["other/000"] > 0 })
			p.recovers()

			b.requireAllInOrder(t, sent)
		})
	}
}

// One release fills a backlog, and a worker of the other joins it. Both are held, and more messages arrive.
// Then the bank recovers for only one of them, which must empty the backlog in order.
func TestUpgrade_SharedBacklog(t *testing.T) {
	t.Parallel()

	const source = "testdata/payer/main.go"
	last, current := release.Last.Build(t, source), release.BuildCurrent(t, source)
	tests := []struct {
		name             string
		filler, finisher string
	}{
		{name: "FromLast", filler: last, finisher: current},
		{name: "ToLast", filler: current, finisher: last},
	}
	for _, tt := range tests {
		for trouble, status := range troubles {
			t.Run(tt.name+"/"+trouble, func(t *testing.T) {
				t.Parallel()

				b, sent := setupDatabase(t), payments("held", 18, 3)
				ofFiller, ofFinisher := newBank(t, "held", status), newBank(t, "held", status)
				in := b.inbox(t, b.Pool, effect, inbox.Config{})
				_, err := in.StoreAll(t.Context(), sent[:9])
				require.NoError(t, err)
				b.startPayer(t, tt.filler, ofFiller)
				b.awaitRows(t, 9, `waits_for IS NOT NULL`)

				b.startPayer(t, tt.finisher, ofFinisher)
				testkit.Await(t, "a fetch of the second worker", func() bool { _, n := ofFinisher.seen(); return n > 0 })
				sent = append(sent, payments("other", 1, 1)...)
				_, err = in.StoreAll(t.Context(), sent[9:])
				require.NoError(t, err)
				testkit.Await(t, "the other account's message", func() bool { return b.effects(t)["other/000"] > 0 })
				ofFinisher.recovers()

				b.requireAllInOrder(t, sent)
				b.awaitRows(t, 0, `true`)
			})
		}
	}
}

// startPayer runs a build of testdata/payer until the test ends.
func (b *testBundle) startPayer(t *testing.T, binary string, p *bank) {
	t.Helper()
	worker := exec.CommandContext(t.Context(), binary, b.URL, b.Schema, consumer, p.url)
	worker.Stderr = b.log
	require.NoError(t, worker.Start())
	t.Cleanup(func() { _ = worker.Wait() })
}

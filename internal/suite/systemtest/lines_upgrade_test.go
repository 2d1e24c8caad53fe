package systemtest_test

import (
	"net/http"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/release"
)

// During a hold, a partition moves to an old process that is not held. It overtakes nothing.
// Release schema25 knows no lines, so with PerKey the new process needs HeldInMemory, as Upgrading says.
func TestUpgrade_Lines(t *testing.T) {
	t.Parallel()

	t.Run("Schema25", func(t *testing.T) { testLinesBeside(t, release.Schema25, inbox.HeldInMemory) })
	t.Run("Schema28", func(t *testing.T) { testLinesBeside(t, release.Schema28, inbox.HeldAuto) })
}

func testLinesBeside(t *testing.T, old release.Commit, perKey inbox.HeldPolicy) {
	t.Helper()
	t.Parallel()

	binary := old.Build(t, "testdata/schema25/main.go")
	for _, ordering := range allOrderings {
		t.Run(ordering.String(), func(t *testing.T) {
			t.Parallel()

			b, p, sent := setup(t, onKafka, destination{}), newBank(t, "held", http.StatusTooManyRequests), behindHeld(3, 18)
			sent = append(sent, payments("other", 1, 1)...)
			cfg, topic := inbox.Config{Ordering: ordering}, b.broker.sourceSpec().Topic
			if ordering == inbox.PerKey {
				cfg.Held = perKey
			}
			send(t, b.broker, sent[:9]...)
			r := b.start(t, b.payer(t, p), cfg)
			testkit.Await(t, "repeated refusals", func() bool { _, n := p.seen(); return n > 6 })
			b.storeAndWork(t, b.payer(t, p), cfg)

			old := exec.CommandContext(t.Context(), binary, b.URL, b.Schema, consumer, strings.Join(topic.Brokers, ","), topic.Group, topic.Name)
			old.Env, old.Stderr = append(old.Environ(), "ORDERING="+strconv.Itoa(int(ordering))), b.log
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

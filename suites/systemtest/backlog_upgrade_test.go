package systemtest_test

import (
	"context"
	"maps"
	"os/exec"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/release"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
)

// A process of the last release leaves work on the newest schema. That work resembles messages without a version,
// payloads with renamed keys, and a dead letter that ignores its route. A new process refuses none of it.
func TestUpgrade_Backlog(t *testing.T) {
	t.Parallel()

	binary := release.Last.Build(t, "testdata/backlog/main.go")
	leaveWork := func(t *testing.T) *testBundle {
		t.Helper()
		b := setupDatabase(t)
		output, err := exec.CommandContext(t.Context(), binary, b.URL, b.Schema, consumer).CombinedOutput()
		require.NoError(t, err, "%s", output)
		return b
	}
	t.Run("GuardAndJSON", func(t *testing.T) {
		t.Parallel()

		type payment struct {
			ID   string `json:"id"`
			Data struct {
				Cents int64 `json:"amount_cents"`
			} `json:"data"`
		}
		book := handler.JSON(func(ctx context.Context, tx pgx.Tx, _ payment, msg *handler.Message) error {
			return effect(ctx, tx, msg)
		})
		h := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			if msg.Payload == nil {
				return effect(ctx, tx, msg)
			}
			return book(ctx, tx, msg)
		}
		b := leaveWork(t)
		guard := dedup.NewStore(b.Schema).VersionGuard(dedup.GuardConfig{Kind: "order"})

		startWorker(t, b.inbox(t, b.Pool, guard(h), inbox.Config{Ordering: inbox.ViaInbox}))

		want := []string{"version zero", "real zero", "foreign metadata", "both spellings", "thin event", "tombstone", "timer"}
		b.awaitEffects(t, len(want))
		b.requireOneEffectEach(t, want)
		require.Equal(t, []string{"refused"}, slices.Collect(maps.Keys(b.letters(t))))
	})
	for name, topic := range map[string]string{"LetterByRoute": "shipping.dead", "LetterToAFixedTopic": "prod-shipping-dead"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, g := leaveWork(t), groupOn(t, brokertest.TopicAddress{Brokers: setupGroup(t).Brokers, Name: topic})
			publisher := kafka.NewPublisher(g.Client).Route(outbox.AggregateType)
			if name == "LetterToAFixedTopic" {
				publisher = publisher.To(topic)
			}

			b.relay(t, publisher)

			testkit.Await(t, "the letter", func() bool {
				require.Zero(t, b.events(t)[outboxstore.StateQuarantined])
				n, err := brokertest.CountRecords(t.Context(), g.Admin, topic)
				return err == nil && n > 0
			})
		})
	}
}

package inbox_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

func (b *testBundle) requireRecorded(t *testing.T, want inbox.Ordering) {
	t.Helper()
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM consumers WHERE settings ->> 'ordering' = $1`, want.String()))
}

// blockKey leaves a dead letter of the key "k", and a message behind it.
func (b *testBundle) blockKey(t *testing.T, ordering inbox.Ordering) {
	t.Helper()
	inboxkit.RequireOutcome(t, b.Inbox(t, inboxkit.FailPermanently, inbox.Config{Ordering: inbox.Strict}), keyed("dead", "k"), handler.Dead)
	inboxkit.RequireOutcome(t, b.Inbox(t, effect, inbox.Config{Ordering: ordering}), keyed("behind", "k"), handler.Stored)
}

// Without a service, an inbox cannot know which other sources it will get. So it must ask for an ordering
// before it runs an ordered one, and must leave the consumer's recorded ordering alone.
func TestDefaultOrdering_OrderedSource(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.blockKey(t, inbox.Strict)
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()

	err := b.Inbox(t, effect, inbox.Config{}).Run(ctx, sharedQueue{Scripted: inboxkit.NewScripted()})

	require.ErrorContains(t, err, "without a semel.Service: set it to inbox.Strict")
	b.requireRecorded(t, inbox.Strict)
}

// A source without an order replaces an ordered one. That process has a source, so its default applies.
func TestDefaultOrdering_UnorderedSource(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.blockKey(t, inbox.Strict)

	inboxkit.Start(t, b.Inbox(t, effect, inbox.Config{}), inboxkit.NewScripted())

	testkit.Await(t, "the freed message", func() bool { return b.Effects(t, "behind") == 1 })
	b.requireRecorded(t, inbox.BestEffort)
}

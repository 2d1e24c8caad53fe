package manual_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/examples/manual"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/repair"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

// stripeChange is an event of a subscription, at a second after its creation.
type stripeChange struct {
	kind, status string
	second       int64
}

func storeChanges(t *testing.T, in *inbox.Inbox, subscription string, changes ...stripeChange) {
	t.Helper()
	for i, c := range changes {
		_, err := in.Store(t.Context(), &handler.Message{
			ID: fmt.Sprint(subscription, i), Type: "customer.subscription." + c.kind, Key: []byte(subscription),
			OccurredAt: time.Unix(1_800_000_000+c.second, 0),
			Payload:    fmt.Appendf(nil, `{"data": {"object": {"id": %q, "status": %q}}}`, subscription, c.status),
		})
		require.NoError(t, err)
	}
}

func setupSubscriptions(t *testing.T) (*inboxkit.Bundle, *inbox.Inbox) {
	t.Helper()
	b := inboxkit.Setup(t)
	b.Exec(t, `CREATE TABLE stripe_subscriptions (id text PRIMARY KEY, status text NOT NULL)`)
	return b, b.Inbox(t, manual.SubscriptionEvents(dedup.NewStore(b.Schema)), inbox.Config{Ordering: inbox.ViaInbox})
}

// An update arrived before its creation, and failed for the missing row while the creation waited behind it.
// In any order of arrival, the key continues and the row has the newest status.
func TestSubscriptionEvents_AnyOrder(t *testing.T) {
	t.Parallel()

	tests := map[string]struct {
		changes []stripeChange
		want    string
	}{
		"InOrder":              {[]stripeChange{{"created", "incomplete", 0}, {"updated", "active", 0}}, "active"},
		"UpdateFirst":          {[]stripeChange{{"updated", "active", 1}, {"created", "incomplete", 0}}, "active"},
		"CreationInItsSecond":  {[]stripeChange{{"updated", "active", 0}, {"created", "trialing", 0}}, "active"},
		"UnpaidInItsSecond":    {[]stripeChange{{"updated", "active", 1}, {"updated", "incomplete", 1}}, "active"},
		"OlderUpdate":          {[]stripeChange{{"updated", "past_due", 2}, {"updated", "active", 1}}, "past_due"},
		"UpdateAfterTheCancel": {[]stripeChange{{"deleted", "canceled", 1}, {"updated", "active", 1}}, "canceled"},
	}
	b, in := setupSubscriptions(t)
	for name, tt := range tests {
		storeChanges(t, in, name, tt.changes...)
	}

	inboxkit.Works(t, in)

	testkit.AwaitWithin(t, "an empty inbox", inboxkit.Deadline, func() bool { return b.InboxRows(t) == 0 })
	for name, tt := range tests {
		require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM stripe_subscriptions WHERE id = $1 AND status = $2`, name, tt.want), name)
	}
}

// An earlier handler has failed for the missing row, so its dead letter blocks the creation. The runbook's
// way out, a deploy and a replay, leaves the paid subscription active.
func TestSubscriptionEvents_WayOut(t *testing.T) {
	t.Parallel()

	b, corrected := setupSubscriptions(t)
	earlier := b.Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error { return pgx.ErrNoRows },
		inbox.Config{Ordering: inbox.ViaInbox, Retry: inbox.Retry{Attempts: 3}})
	storeChanges(t, earlier, "sub_1", stripeChange{"updated", "active", 1}, stripeChange{"created", "incomplete", 0})
	stop := inboxkit.Works(t, earlier)
	testkit.AwaitWithin(t, "the dead letter", inboxkit.Deadline, func() bool { return len(b.Letters(t)) > 0 })
	stop()
	require.Equal(t, 2, b.InboxRows(t), "the creation waits")

	require.NoError(t, repair.NewStore(b.Schema).Replay(t.Context(), b.Pool, b.Letters(t)[0].ID, "ann"))
	inboxkit.Works(t, corrected)

	testkit.AwaitWithin(t, "an empty inbox", inboxkit.Deadline, func() bool { return b.InboxRows(t) == 0 })
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM stripe_subscriptions WHERE status = 'active'`))
}

package retention_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/transports/webhook"
)

// An operator resends an event of Checkout.com after 89 days.
// Its record had been purged, so it ran again.
func TestProviderRetention_ResendAfter89Days(t *testing.T) {
	t.Parallel()

	b, preset := inboxkit.SetupQuiet(t), webhook.CheckoutCom(inboxkit.ProviderSecret)
	in := b.Inbox(t, inboxkit.Effect, inbox.Config{})
	inboxkit.Receive(t, in, preset, webhook.Config{Accept: in.Process})
	b.Exec(t, `UPDATE processed_messages SET processed_at = processed_at - interval '89 days'`)
	_, err := inboxkit.PurgeOnce(t.Context(), in)
	require.NoError(t, err)

	inboxkit.Receive(t, in, preset, webhook.Config{Accept: in.Process})

	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM effects`))
}

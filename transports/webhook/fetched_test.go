package webhook_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/transports/webhook"
)

const fetchedSecret = "whsec_example_not_a_real_secret"

// A job passes an event that it has fetched, and then reuses its buffer. The message has the id, type, key and
// time of the event's webhook, and a payload of its own.
func TestAcceptFetched_MessageOfItsWebhook(t *testing.T) {
	t.Parallel()

	const event = `{"id":"evt_1","type":"invoice.paid","created":1699990000,"account":"acct_1","data":{"object":{"id":"in_1"}}}`
	preset, cfg := webhook.StripeConnect(fetchedSecret), webhook.Config{Endpoint: "stripe-eu"}
	posted, fetched := setup(t, preset, cfg), setup(t, preset, cfg)
	require.Equal(t, http.StatusOK, posted.serve(provider{}.request(t, preset, event, signedAt)).Code)

	buffer := []byte(event)
	outcome, err := fetched.AcceptFetched(t.Context(), buffer)
	clear(buffer)

	require.NoError(t, err)
	require.Equal(t, handler.Stored, outcome)
	want, got := posted.store.stored()[0], fetched.store.stored()[0]
	want.Headers, want.ContentType, want.Origin.Time = got.Headers, "application/json", want.OccurredAt
	require.Equal(t, want, got)
	require.Equal(t, "acct_1:in_1", string(got.Key))
	require.Zero(t, fetched.Stats())
}

// A provider's list has events that the endpoint would drop. They are dropped when fetched too.
func TestAcceptFetched_Filters(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name   string
		cfg    webhook.Config
		fields string
		want   handler.Outcome
	}{
		{name: "ListedType", cfg: webhook.Config{Types: []string{"a"}}, fields: `"type":"a"`, want: handler.Stored},
		{name: "OtherType", cfg: webhook.Config{Types: []string{"a"}}, fields: `"type":"b"`, want: handler.Skipped},
		{name: "RequireLive", cfg: webhook.Config{RequireLive: true}, fields: `"livemode":false`, want: handler.Skipped},
		{name: "ConnectedTest", fields: `"account":"acct_1","livemode":false`, want: handler.Skipped},
		{name: "Sandbox", cfg: webhook.Config{StripeSandbox: true}, fields: `"account":"acct_1","livemode":false`, want: handler.Stored},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, webhook.StripeConnect(fetchedSecret), tt.cfg)

			outcome, err := b.AcceptFetched(t.Context(), []byte(`{"id":"evt_1",`+tt.fields+`}`))

			require.NoError(t, err)
			require.Equal(t, tt.want, outcome)
			require.Equal(t, tt.want == handler.Stored, len(b.store.stored()) == 1)
		})
	}
}

// Some providers send the id in a header, and for others the preset invents one. Such an event would
// not be a duplicate of its webhook, so it is refused.
func TestAcceptFetched_NeedsTheIDInTheBody(t *testing.T) {
	t.Parallel()

	const noID, secret = "no id in the body", "example-secret-of-a-provider"
	stripe, adyen := webhook.Stripe(fetchedSecret), webhook.AdyenPlatform(strings.Repeat("ab", 32))
	tests := []struct {
		name    string
		preset  webhook.Preset
		body    string
		refusal string
	}{
		{name: "GitHub", preset: webhook.GitHub(secret), body: body, refusal: noID},
		{name: "Razorpay", preset: webhook.Razorpay(secret), body: body, refusal: noID},
		{name: "Shopify", preset: webhook.Shopify(secret), body: body, refusal: noID},
		{name: "StandardWebhooks", preset: webhook.StandardWebhooks(standardSecret(secret)), body: body, refusal: noID},
		{name: "RandomID", preset: webhook.MollieClassic(secret), body: "id=tr_WDqYK6vllg", refusal: noID},
		{name: "HashOfTheBody", preset: adyen, body: `{"type":"merchant.updated","data":{"id":"M1"}}`, refusal: noID},
		{name: "CloudEvent", preset: webhook.StandardWebhooks(standardSecret(secret)), body: `{"specversion":"1.0","id":"7","source":"/shop","type":"paid"}`, refusal: noID},
		{name: "Page", preset: stripe, body: `{"object":"list","data":[{"id":"evt_1"}]}`, refusal: noID},
		{name: "BlankID", preset: stripe, body: `{"id":" "}`, refusal: noID},
		{name: "Truncated", preset: stripe, body: `{"id":"evt_1"`, refusal: noID},
		{name: "Empty", preset: stripe, refusal: noID},
		{name: "NoEvents", preset: webhook.GoCardless(secret), body: `{"events":[]}`, refusal: "holds 0 events"},
		{name: "TwoEvents", preset: webhook.GoCardless(secret), body: `{"events":[{"id":"EV1"},{"id":"EV2"}]}`, refusal: "holds 2 events"},

		{name: "ByteOrderMark", preset: stripe, body: "\ufeff" + body},
		{name: "ListOfOne", preset: webhook.GoCardless(secret), body: `{"events":[{"id":"EV1"}]}`},
		{name: "Paddle", preset: webhook.Paddle(secret), body: `{"event_id":"evt_1"}`},
		{name: "Transfer", preset: adyen, body: `{"type":"balancePlatform.transfer.updated","data":{"id":"T1","sequenceNumber":2}}`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, tt.preset, webhook.Config{})

			_, err := b.AcceptFetched(t.Context(), []byte(tt.body))

			if tt.refusal == "" {
				require.NoError(t, err)
				require.Len(t, b.store.stored(), 1)
				return
			}
			require.ErrorContains(t, err, tt.refusal)
			require.Empty(t, b.store.stored())
		})
	}
}

// A provider sends the id in the body, but the type in a header. A fetched event would take that id without a
// type, and its webhook would then be a duplicate, so it is refused.
func TestAcceptFetched_NeedsTheTypeInTheBody(t *testing.T) {
	t.Parallel()

	const event = `{"id":"evt_1","type":"paid"}`
	inBody := webhook.HMACConfig{Header: "X-Signature", Secrets: []string{"example-secret-of-a-provider"}, ID: "/id", Type: "/type"}
	inHeader := inBody
	inHeader.Type, inHeader.TypeHeader = "", "X-Type"
	accepting, refusing := setup(t, webhook.HMAC(inBody), webhook.Config{}), setup(t, webhook.HMAC(inHeader), webhook.Config{})

	_, err := accepting.AcceptFetched(t.Context(), []byte(event))
	require.NoError(t, err)
	require.Equal(t, "paid", accepting.store.stored()[0].Type)

	_, err = refusing.AcceptFetched(t.Context(), []byte(event))
	require.ErrorContains(t, err, "reads the type from a header")
	require.Empty(t, refusing.store.stored())
}

// A webhook has a header with the name of the mark of a fetched event, and the endpoint keeps that header. The
// message does not count as fetched, so the inbox still compares its content.
func TestAcceptFetched_SenderCannotSetTheMark(t *testing.T) {
	t.Parallel()

	preset := webhook.Stripe(fetchedSecret)
	b := setup(t, preset, webhook.Config{})
	_, err := b.AcceptFetched(t.Context(), []byte(body))
	require.NoError(t, err)
	fetched := b.store.stored()[0]
	require.True(t, msgrow.IsFetched(fetched))

	mark := fetched.Headers[0]
	b = setup(t, preset, webhook.Config{Headers: []string{mark.Name}})
	r := provider{}.request(t, preset, body, signedAt)
	r.Header.Set(mark.Name, string(mark.Value))
	require.Equal(t, http.StatusOK, b.serve(r).Code)

	posted := b.store.stored()[0]
	require.Len(t, posted.Headers.All(mark.Name), 1)
	require.False(t, msgrow.IsFetched(posted))
}

// The destination fails, or returns no outcome. The job gets an error, so that it repeats the event.
func TestAcceptFetched_NotSettled(t *testing.T) {
	t.Parallel()

	for text, result := range map[string]error{"inbox is full": errors.New("inbox is full"), "invalid outcome": nil} {
		b := setup(t, webhook.Stripe(fetchedSecret), webhook.Config{
			Accept: func(context.Context, *handler.Message) (handler.Outcome, error) { return 0, result },
		})

		_, err := b.AcceptFetched(t.Context(), []byte(body))

		require.ErrorContains(t, err, text)
	}
}

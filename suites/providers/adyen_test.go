package providers_test

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

const adyenKey = "6b6579"

// The reference of a report is a file name with times in it.
// Its refusal made Adyen hold up the payments behind it.
func TestAdyen_ReportWithColonsRunsOnce(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	in, preset := newInbox(t, pgtest.New(t)), webhook.Adyen(adyenKey)
	hook := newHook(t, in, preset, signedAt)
	// The signature was computed with OpenSSL, so that it does not depend on Sign.
	report := adyenNotice(`{"pspReference":"sales_2026-03-01T00:00:00_2026-03-02T23:59:59.csv","merchantAccountCode":"Shop",` +
		`"amount":{"currency":"EUR","value":0},"eventCode":"REPORT_AVAILABLE","success":"true",` +
		`"additionalData":{"hmacSignature":"OeECLIrW5wzlGWSAGeYOI150E1TrNU6Zqci+xYhWoh0="}}`)

	for range 2 {
		require.Equal(t, http.StatusOK, respond(hook, report.unsigned()).Code)
	}

	require.Equal(t, webhook.Stats{Stored: 1, Duplicate: 1}, hook.Stats())
	defer startWork(t, in)()
	testkit.Await(t, "the report is handled", func() bool { return in.Stats().Processed == 1 })
}

// Adyen escapes no colon, so other fields can give the same signed text.
// Of all ways to divide that text into fields, only the genuine one is accepted.
func TestAdyen_SignedTextHasOneReading(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	item := func(f []string, signature string) notice {
		return adyenNotice(`{"pspReference":"` + f[0] + `","originalReference":"` + f[1] + `","merchantAccountCode":"` + f[2] +
			`","merchantReference":"` + f[3] + `","amount":{"value":"` + f[4] + `","currency":"` + f[5] + `"},"eventCode":"` + f[6] +
			`","success":"` + f[7] + `","additionalData":{"hmacSignature":"` + signature + `"}}`)
	}
	preset := webhook.Adyen(adyenKey)
	b := setup(t, preset, webhook.Config{})
	for _, genuine := range [][]string{
		{"P1", "", "Shop", "a:0:EUR:REPORT_AVAILABLE", "1999", "EUR", "AUTHORISATION", "true"},
		{"sales_23:59:59.csv", "", "Shop", "", "0", "EUR", "REPORT_AVAILABLE", "true"},
	} {
		body, err := io.ReadAll(item(genuine, "").signedBy(t, preset).Body)
		require.NoError(t, err)
		_, signature, _ := strings.Cut(string(body), `"hmacSignature":"`)
		signature, _, _ = strings.Cut(signature, `"`)

		accepted := slices.DeleteFunc(divisions(strings.Join(genuine, ":"), len(genuine)), func(fields []string) bool {
			return b.serve(item(fields, signature).unsigned()).Code != http.StatusOK
		})

		require.Equal(t, [][]string{genuine}, accepted)
	}
}

// divisions returns all ways to cut text at colons into n fields.
func divisions(text string, n int) (all [][]string) {
	if n == 1 {
		return [][]string{{text}}
	}
	for i, c := range text {
		if c == ':' {
			for _, rest := range divisions(text[i+1:], n-1) {
				all = append(all, append([]string{text[:i]}, rest...))
			}
		}
	}
	return all
}

// Many of Adyen's platform webhooks have no data.id. They had no key, and so no order.
func TestAdyenPlatform_KeyIsTheEntity(t *testing.T) {
	t.Parallel()

	tests := []struct{ kind, data, want string }{
		{"balancePlatform.transfer.updated", `{"id":"T1","accountHolder":{"id":"AH1"}}`, "T1"},
		{"balancePlatform.accountHolder.updated", `{"accountHolder":{"id":"AH1"}}`, "AH1"},
		{"balancePlatform.balanceAccount.updated", `{"balanceAccount":{"id":"BA1","accountHolderId":"AH1"}}`, "BA1"},
		{"balancePlatform.balanceAccountSweep.deleted", `{"accountId":"BA1","sweep":{"id":"SW1"}}`, "SW1"},
		{"balancePlatform.paymentInstrument.updated", `{"paymentInstrument":{"id":"PI1"}}`, "PI1"},
		{"balancePlatform.cardorder.updated", `{"cardOrderItemId":"CO1","paymentInstrumentId":"PI1"}`, "CO1"},
		{"recurring.token.disabled", `{"storedPaymentMethodId":"TOKEN1"}`, "TOKEN1"},
		{"ach.notificationOfChange", `{"pspReference":"P1"}`, "P1"},
		{"merchant.updated", `{"merchantId":"M1"}`, "M1"},
		{"other.updated", `{"merchantId":"M1"}`, ""},
		{"other.updated", `{"accountHolder":"AH1","id":"X1"}`, "X1"},
	}
	preset := webhook.AdyenPlatform(adyenKey)
	b := setup(t, preset, webhook.Config{})
	for i, tt := range tests {
		b.serve(notice{body: `{"type":"` + tt.kind + `","data":` + tt.data + `}`}.signedBy(t, preset))

		require.Equal(t, tt.want, string(b.store.stored()[i].Key), tt.kind)
	}
}

// Release schema18 has handled three webhooks and stored two, all but the transfer without a key.
// Their copies now have keys, and are still duplicates.
func TestAdyenPlatform_OpensTheRowsOfSchema18(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	rows, err := os.ReadFile("testdata/schema18/rows.sql")
	require.NoError(t, err)
	copies, err := os.ReadFile("testdata/schema18/webhooks.jsonl")
	require.NoError(t, err)
	bodies := append(strings.Fields(string(copies)),
		`{"type":"balancePlatform.transfer.created","data":{"id":"T1","sequenceNumber":1}}`, // older than the recorded version
		`{"type":"balancePlatform.accountHolder.created","data":{"accountHolder":{"id":"AH1"}}}`,
	)
	for name, ordering := range map[string]inbox.Ordering{"PerKey": inbox.BestEffort, "Strict": inbox.Strict} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			db, preset := pgtest.New(t), webhook.AdyenPlatform(adyenKey)
			_, err := db.Pool.Exec(t.Context(), string(rows))
			require.NoError(t, err)
			var effects testkit.Log
			h := dedup.NewStore(db.Schema).VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, Optional: true})(func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
				_, err := io.WriteString(&effects, msg.Type+"/"+string(msg.Key)+"\n")
				return err
			})
			in, err := inbox.New(db.Pool, name, h, inbox.Config{
				Schema: db.Schema, Ordering: ordering, Retention: inbox.KeepForever, Logger: slog.New(slog.DiscardHandler),
			})
			require.NoError(t, err)
			hook := newHook(t, in, preset, signedAt)

			for _, body := range bodies {
				respond(hook, notice{body: body}.signedBy(t, preset))
			}

			require.Equal(t, webhook.Stats{Duplicate: 5, Stored: 2}, hook.Stats())
			defer startWork(t, in)()
			testkit.Await(t, "the inbox is empty", func() bool {
				var waiting int
				require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT count(*) FROM inbox_messages WHERE consumer_id = $1`, dedup.ConsumerID(name)).Scan(&waiting))
				return waiting == 0
			})
			want := []string{"balancePlatform.accountHolder.updated/", "recurring.token.disabled/", "balancePlatform.accountHolder.created/AH1"}
			require.ElementsMatch(t, want, strings.Fields(effects.String()))
		})
	}
}

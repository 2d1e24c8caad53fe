package systemtest_test

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/transports/webhook"
)

// A signed body cannot be parsed, so its id cannot be read. The dead letter gives the parser's reason.
func TestWebhook_UnreadableBody(t *testing.T) {
	t.Parallel()

	const secret = "whsec_example_not_a_real_secret"
	for _, preset := range []webhook.Preset{webhook.Stripe(secret), webhook.GoCardless(secret), webhook.CheckoutCom(secret)} {
		t.Run(preset.Name(), func(t *testing.T) {
			t.Parallel()

			db, quiet := pgtest.New(t), slog.New(slog.DiscardHandler)
			in, err := inbox.New(db.Pool, "billing", func(context.Context, pgx.Tx, *handler.Message) error { return nil },
				inbox.Config{Schema: db.Schema, Logger: quiet, Workers: 2, Activity: inbox.ActivityOff})
			require.NoError(t, err)
			h, err := webhook.NewHandler(in, preset, webhook.Config{Logger: quiet})
			require.NoError(t, err)

			for body, want := range map[string]string{
				`{"id":"evt_1","data":{"obj`: "the body is not valid JSON: unexpected end of JSON input",
				`{"id":"evt_2","data":` + strings.Repeat("[", 10_001) + strings.Repeat("]", 10_001) + "}": "exceeded max depth",
				"\ufeff" + `{"type":"invoice.paid"}`:                                                      "it is empty",
			} {
				r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader(body))
				r.Header.Set("Content-Type", "application/json; charset=utf-8")
				require.NoError(t, preset.Sign(r, time.Now()))
				w := httptest.NewRecorder()
				h.ServeHTTP(w, r)

				require.Equal(t, http.StatusOK, w.Code)
				var reason, text string
				require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT reason, errors[1] FROM dead_letters ORDER BY id DESC LIMIT 1`).Scan(&reason, &text))
				require.Equal(t, "bad_id", reason)
				require.Contains(t, text, want)
			}
		})
	}
}

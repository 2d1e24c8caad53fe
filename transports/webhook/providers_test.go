package webhook_test

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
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

// vectorFile holds made-up requests of one provider, and the messages that they must become.
type vectorFile struct {
	Now      int64
	Config   vectorConfig
	Requests []vectorRequest
}

// vectorConfig holds the arguments of a preset.
type vectorConfig struct {
	Secrets     []string
	URL         string
	PublicKey   string `json:"public_key"`
	MerchantID  string `json:"merchant_id"`
	WebhookID   string `json:"webhook_id"`
	Name        string
	Root        string
	Certificate string
}

type vectorRequest struct {
	Name, Query, Body string
	Headers           http.Header
	Valid             bool
	Events            []vectorEvent
}

type vectorEvent struct {
	// ID has no prefix of the endpoint. It is nil if it is random.
	ID                 *string
	Type, Key, Outcome string
	OccurredAt         time.Time `json:"occurred_at"`
}

func readVectors(t testing.TB, name string) *vectorFile {
	t.Helper()
	raw, err := os.ReadFile("testdata/vectors/" + name + ".json")
	require.NoError(t, err)
	var file vectorFile
	require.NoError(t, json.Unmarshal(raw, &file))
	require.NotEmpty(t, file.Requests)
	return &file
}

func (v vectorRequest) request() *http.Request {
	r := httptest.NewRequest(http.MethodPost, "/hook?"+v.Query, strings.NewReader(v.Body))
	for name, lines := range v.Headers {
		for _, line := range lines {
			r.Header.Add(name, line)
		}
	}
	return r
}

// recorder is an inbox that records the messages it is given, with their outcomes.
type recorder struct {
	in       *inbox.Inbox
	msgs     []*handler.Message
	outcomes []handler.Outcome
}

func (r *recorder) Store(ctx context.Context, msg *handler.Message) (handler.Outcome, error) {
	outcome, err := r.in.Store(ctx, msg)
	r.msgs, r.outcomes = append(r.msgs, msg), append(r.outcomes, outcome)
	return outcome, err
}

func (r *recorder) StoreAll(ctx context.Context, msgs []*handler.Message) ([]handler.Outcome, error) {
	outcomes, err := r.in.StoreAll(ctx, msgs)
	r.msgs, r.outcomes = append(r.msgs, msgs...), append(r.outcomes, outcomes...)
	return outcomes, err
}

// newInbox returns an inbox whose handler does nothing.
func newInbox(t testing.TB, db *pgtest.DB) *inbox.Inbox {
	t.Helper()
	in, err := inbox.New(db.Pool, "payments", func(context.Context, pgx.Tx, *handler.Message) error { return nil },
		inbox.Config{Schema: db.Schema, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	return in
}

// newHook returns a handler whose time limit no slow machine reaches.
func newHook(t testing.TB, in webhook.Storer, preset webhook.Preset, now time.Time) *webhook.Handler {
	t.Helper()
	hook, err := webhook.NewHandler(in, preset, webhook.Config{Clock: at(now), Timeout: 2 * time.Minute, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	return hook
}

func respond(hook http.Handler, r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	hook.ServeHTTP(w, r)
	return w
}

// vectorPreset makes the preset for a file. It may adapt the file's requests.
type vectorPreset func(t *testing.T, file *vectorFile) webhook.Preset

func withSecrets(preset func(secrets ...string) webhook.Preset) vectorPreset {
	return func(_ *testing.T, file *vectorFile) webhook.Preset { return preset(file.Config.Secrets...) }
}

// The requests of each file go, in order, to an empty inbox.
func TestProviders_Vectors(t *testing.T) {
	t.Parallel()

	tests := []struct {
		file   string
		preset vectorPreset
	}{
		{"adyen", withSecrets(webhook.Adyen)},
		{"adyen-platform", withSecrets(webhook.AdyenPlatform)},
		{"gocardless", withSecrets(webhook.GoCardless)},
		{"mollie", withSecrets(webhook.Mollie)},
		{"mollie-classic", withSecrets(webhook.MollieClassic)},
		{"paddle", withSecrets(webhook.Paddle)},
		{"paypal", payPalOfVectors},
		{"razorpay", withSecrets(webhook.Razorpay)},
		{"shopify", withSecrets(webhook.Shopify)},
		{"square", func(_ *testing.T, file *vectorFile) webhook.Preset {
			return webhook.Square(file.Config.URL, file.Config.Secrets...)
		}},
		{"checkout", withSecrets(webhook.CheckoutCom)},
		{"braintree", func(_ *testing.T, file *vectorFile) webhook.Preset {
			return braintree(file.Config.PublicKey, file.Config.Secrets[0])
		}},
		{"stripe", withSecrets(webhook.Stripe)},
	}
	for _, tt := range tests {
		t.Run(tt.file, func(t *testing.T) {
			t.Parallel()

			file := readVectors(t, tt.file)
			preset := tt.preset(t, file)
			got := &recorder{in: newInbox(t, pgtest.New(t))}
			hook := newHook(t, got, preset, time.Unix(file.Now, 0))
			for _, v := range file.Requests {
				got.msgs, got.outcomes = nil, nil

				w := respond(hook, v.request())

				want := http.StatusUnauthorized
				if v.Valid {
					want = http.StatusOK
				}
				require.Equal(t, want, w.Code, "%s: %s", v.Name, w.Body)
				require.Len(t, got.msgs, len(v.Events), v.Name)
				for i, e := range v.Events {
					msg := got.msgs[i]
					if e.ID != nil {
						require.Equal(t, *e.ID, strings.TrimPrefix(msg.ID, preset.Name()+":"), v.Name)
					}
					require.Equal(t, e.Type, msg.Type, v.Name)
					require.Equal(t, e.Key, string(msg.Key), v.Name)
					require.Equal(t, e.OccurredAt.UTC(), msg.OccurredAt, v.Name)
					require.Equal(t, e.Outcome, got.outcomes[i].String(), v.Name)
				}
			}
		})
	}
}

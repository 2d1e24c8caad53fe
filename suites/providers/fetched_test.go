package providers_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/release"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

const oneDay = 24 * time.Hour

// billing is a consumer with Stripe's endpoint, whose handler inserts a row for each event.
type billing struct {
	*webhook.Handler
	in     *inbox.Inbox
	db     *pgtest.DB
	preset webhook.Preset
}

func newBillingDB(t *testing.T) *pgtest.DB {
	t.Helper()
	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `CREATE TABLE effects (message text)`)
	require.NoError(t, err)
	return db
}

// newBilling returns a process of the consumer. accept may be nil.
func newBilling(t *testing.T, db *pgtest.DB, cfg inbox.Config, accept func(*inbox.Inbox) webhook.AcceptFunc) billing {
	t.Helper()
	cfg.Schema, cfg.Logger = db.Schema, slog.New(slog.DiscardHandler)
	in, err := inbox.New(db.Pool, "billing", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO effects VALUES ($1)`, msg.ID)
		return err
	}, cfg)
	require.NoError(t, err)

	b := billing{in: in, db: db, preset: webhook.Stripe("whsec_example_not_a_real_secret")}
	endpoint := webhook.Config{Timeout: 2 * time.Minute, Logger: cfg.Logger}
	if accept != nil {
		endpoint.Accept = accept(in)
	}
	b.Handler, err = webhook.NewHandler(in, b.preset, endpoint)
	require.NoError(t, err)
	return b
}

// invoiceEvent returns an event as Stripe's API lists it.
func invoiceEvent(id string, age time.Duration) []byte {
	return fmt.Appendf(nil, `{"id":%q,"type":"invoice.paid","created":%d,"pending_webhooks":0,"data":{"object":{"id":"in_1"}}}`,
		id, time.Now().Add(-age).Unix())
}

// webhookOf returns the body of an event's webhook, which has other white space and another pending_webhooks.
func webhookOf(event []byte) string {
	return strings.NewReplacer(`_webhooks":0`, `_webhooks":2`, ",", ",\n  ").Replace(string(event))
}

func (b billing) post(t *testing.T, event []byte) {
	t.Helper()
	r := notice{body: webhookOf(event)}.unsigned()
	require.NoError(t, b.preset.Sign(r, time.Now()))
	require.Equal(t, http.StatusOK, respond(b, r).Code)
}

func (b billing) fetch(t *testing.T, event []byte) handler.Outcome {
	t.Helper()
	outcome, err := b.AcceptFetched(t.Context(), event)
	require.NoError(t, err)
	return outcome
}

func (b billing) count(t *testing.T, table string) (n int) {
	t.Helper()
	require.NoError(t, b.db.Pool.QueryRow(t.Context(), `SELECT count(*) FROM `+table).Scan(&n))
	return n
}

// After downtime, a job fetches Stripe's events, whose bytes differ from those of their webhooks. Each event takes
// effect once and leaves no dead letter, whichever copy arrives first.
func TestAcceptFetched_TakesEffectOnce(t *testing.T) {
	t.Parallel()

	wholeBody := func(msg *handler.Message) []byte { return msg.Payload }
	tests := []struct {
		name   string
		cfg    inbox.Config
		accept func(*inbox.Inbox) webhook.AcceptFunc
	}{
		{name: "Default"},
		{name: "Fingerprint", cfg: inbox.Config{Fingerprint: wholeBody}},
		{name: "OwnIDAndKey", cfg: inbox.Config{
			Ordering: inbox.ViaInbox,
			ID:       func(msg *handler.Message) (string, error) { return msg.Type + " " + msg.ID, nil },
			Key:      func(*handler.Message) []byte { return []byte("cus_1") },
		}},
		{name: "Process", accept: func(in *inbox.Inbox) webhook.AcceptFunc { return in.Process }},
		{name: "Batches", cfg: inbox.Config{MaxBatch: 10}, accept: func(in *inbox.Inbox) webhook.AcceptFunc { return in.Process }},
		{name: "Wrapper", accept: func(in *inbox.Inbox) webhook.AcceptFunc {
			return func(ctx context.Context, msg *handler.Message) (handler.Outcome, error) {
				renamed := *msg
				renamed.ID = "eu/" + msg.ID
				return in.Store(ctx, &renamed)
			}
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			db := newBillingDB(t)
			web, job := newBilling(t, db, tt.cfg, tt.accept), newBilling(t, db, tt.cfg, tt.accept)
			received, missed := invoiceEvent("evt_received", time.Hour), invoiceEvent("evt_missed", 20*oneDay)
			repeatAll := func() {
				for _, event := range [][]byte{received, missed} {
					require.Equal(t, handler.Duplicate, job.fetch(t, event))
					web.post(t, event)
				}
			}

			web.post(t, received)
			require.Contains(t, []handler.Outcome{handler.Stored, handler.Processed}, job.fetch(t, missed))
			repeatAll()
			startWork(t, web.in)
			testkit.Await(t, "an empty inbox", func() bool { return web.count(t, "inbox_messages") == 0 })
			repeatAll()

			require.Equal(t, 2, web.count(t, "effects"))
			require.Zero(t, web.count(t, "dead_letters"))
			require.Equal(t, 1, web.count(t, "processed_messages WHERE fingerprint IS NULL AND variant = 'fetched'"))
		})
	}
}

// During a rolling deploy, a new job fetches events while a process of the last release receives their webhooks
// and handles the stored messages. Each event takes effect once, whichever copy arrives first.
func TestUpgrade_FetchedEvents(t *testing.T) {
	t.Parallel()
	old := release.Last.Build(t, "testdata/endpoint/main.go")
	job := newBilling(t, newBillingDB(t), inbox.Config{}, nil)
	postToOld := func(event []byte) {
		output, err := exec.CommandContext(t.Context(), old, services.Postgres(t), job.db.Schema, webhookOf(event)).CombinedOutput()
		require.NoError(t, err, "%s", output)
	}
	received, missed := invoiceEvent("evt_received", time.Hour), invoiceEvent("evt_missed", 20*oneDay)

	require.Equal(t, handler.Stored, job.fetch(t, missed))
	postToOld(missed)
	postToOld(received)
	require.Equal(t, handler.Duplicate, job.fetch(t, received))

	require.Equal(t, 2, job.count(t, "effects"))
	require.Zero(t, job.count(t, "dead_letters"))
}

// A job fetches an event whose webhook has arrived. Another webhook with that id and other content is still a mismatch.
func TestAcceptFetched_KeepsTheFingerprintOfAWebhook(t *testing.T) {
	t.Parallel()
	b, event := newBilling(t, newBillingDB(t), inbox.Config{}, nil), invoiceEvent("evt_1", time.Hour)

	b.post(t, event)
	b.fetch(t, event)
	b.post(t, bytes.Replace(event, []byte("in_1"), []byte("in_2"), 1))

	require.Equal(t, webhook.Stats{Stored: 1, Mismatch: 1}, b.Stats())
}

// A handler passes a fetched event on to a consumer with a shorter retention. The first consumer has found the
// event to be new, so the second one stores it.
func TestAcceptFetched_PassedOn(t *testing.T) {
	t.Parallel()
	first, second := setup(t, webhook.Stripe("whsec_example_not_a_real_secret"), webhook.Config{}), newInbox(t, pgtest.New(t))
	_, err := first.AcceptFetched(t.Context(), invoiceEvent("evt_1", 20*oneDay))
	require.NoError(t, err)

	outcome, err := second.Store(t.Context(), first.store.stored()[0])

	require.NoError(t, err)
	require.Equal(t, handler.Stored, outcome)
}

// Two deployments share a consumer, and only the web deployment sets a long retention. The job inherits it, and
// accepts an event that is older than its own default.
func TestAcceptFetched_InheritedRetention(t *testing.T) {
	t.Parallel()
	db := newBillingDB(t)
	newBilling(t, db, inbox.Config{Retention: 60 * oneDay}, nil).post(t, invoiceEvent("evt_1", time.Hour))
	job := newBilling(t, db, inbox.Config{}, nil)

	require.Equal(t, handler.Stored, job.fetch(t, invoiceEvent("evt_2", 59*oneDay)))
	_, err := job.AcceptFetched(t.Context(), invoiceEvent("evt_3", 61*oneDay))
	require.ErrorIs(t, err, inbox.ErrTooOld)
}

// A job fetches an event whose record the consumer may have purged. It gets an error, and nothing is stored.
func TestAcceptFetched_Age(t *testing.T) {
	t.Parallel()

	const tooOld = "is older than"
	noTime := []byte(`{"id":"evt_1"}`)
	tests := []struct {
		name    string
		cfg     inbox.Config
		event   []byte
		refusal string
	}{
		{name: "WithinThePreset", event: invoiceEvent("evt_1", 31*oneDay)},
		{name: "BeyondThePreset", event: invoiceEvent("evt_1", 33*oneDay), refusal: tooOld},
		{name: "WithinAShortRetention", cfg: inbox.Config{Retention: 7 * oneDay}, event: invoiceEvent("evt_1", 6*oneDay)},
		{name: "BeyondAShortRetention", cfg: inbox.Config{Retention: 7 * oneDay}, event: invoiceEvent("evt_1", 8*oneDay), refusal: tooOld},
		{name: "TooOldRun", cfg: inbox.Config{TooOld: inbox.TooOldRun}, event: invoiceEvent("evt_1", 33*oneDay), refusal: tooOld},
		{name: "KeepForever", cfg: inbox.Config{Retention: inbox.KeepForever}, event: invoiceEvent("evt_1", 400*oneDay)},
		{name: "NoTime", event: noTime, refusal: "has no readable time"},
		{name: "NoTimeAndKeepForever", cfg: inbox.Config{Retention: inbox.KeepForever}, event: noTime},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := newBilling(t, newBillingDB(t), tt.cfg, nil)

			outcome, err := b.AcceptFetched(t.Context(), tt.event)

			if tt.refusal == "" {
				require.NoError(t, err)
				require.Equal(t, handler.Stored, outcome)
				return
			}
			require.ErrorContains(t, err, tt.refusal)
			if tt.refusal == tooOld {
				require.ErrorIs(t, err, inbox.ErrTooOld)
			}
			require.Zero(t, b.count(t, "processed_messages"))
		})
	}
}

// The consumer has purged an event's record after a week, and its retention is then raised. The event is within
// that retention, but is refused, while one from after the purged records is accepted.
func TestAcceptFetched_AfterAShorterRetention(t *testing.T) {
	t.Parallel()
	db, event := newBillingDB(t), invoiceEvent("evt_1", 10*oneDay+time.Minute)
	earlier := newBilling(t, db, inbox.Config{Retention: 7 * oneDay}, func(in *inbox.Inbox) webhook.AcceptFunc { return in.Process })
	earlier.post(t, event)
	_, err := db.Pool.Exec(t.Context(), `UPDATE processed_messages SET processed_at = now() - interval '240 hours'`)
	require.NoError(t, err)
	_, err = inboxkit.PurgeOnce(t.Context(), earlier.in)
	require.NoError(t, err)
	require.Zero(t, earlier.count(t, "processed_messages"))

	for _, retention := range []time.Duration{40 * oneDay, inbox.KeepForever} {
		job := newBilling(t, db, inbox.Config{Retention: retention}, nil)

		_, err = job.AcceptFetched(t.Context(), event)

		require.ErrorIs(t, err, inbox.ErrTooOld)
		require.Equal(t, handler.Stored, job.fetch(t, invoiceEvent(fmt.Sprint("evt_", retention), 6*oneDay)))
		require.Zero(t, job.count(t, "dead_letters"))
	}
}

package isolation_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
)

// accountTrouble describes how a provider or a handler treats the troubled accounts.
type accountTrouble struct {
	name string

	// status answers their requests, and trial those that test an open breaker.
	status, trial int

	// isCapped selects the guide's settings for accounts. Each payment then has its own key, so that they run at once.
	isCapped bool

	payload string
}

// Each account has its own breaker. However the troubled ones fail, the others' payments take effect.
func TestConsumer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []accountTrouble{
		{name: "Limited", status: http.StatusTooManyRequests, trial: http.StatusTooManyRequests},
		{name: "Refusing", status: http.StatusUnauthorized, trial: http.StatusUnauthorized},
		{name: "Unavailable", status: http.StatusServiceUnavailable, trial: http.StatusServiceUnavailable},
		{name: "HangingTrials", status: http.StatusGatewayTimeout},
		{name: "Hanging", isCapped: true},
		{name: "Poison", payload: "poison"},
		{name: "Huge", payload: strings.Repeat("x", maxPayload+1)},
	}
	for _, tt := range tests {
		eachSize(t, tt.name, func(t *testing.T, parties int) {
			queue, backlog := memory.NewQueue("payments"), services.Size(120, 10_500)
			in := tt.newConsumer(t)
			var msgs []*handler.Message
			for i := range backlog {
				account := fmt.Sprint("troubled", i%parties)
				msg := &handler.Message{ID: fmt.Sprint(account, "/", i), Key: []byte(account), Payload: []byte(tt.payload)}
				if tt.isCapped || tt.payload != "" {
					msg.Key = []byte(msg.ID)
				}
				msgs = append(msgs, msg)
			}
			require.NoError(t, errors.Join(queue.Publish(t.Context(), msgs)...))
			runUntilEnd(t, func(ctx context.Context) error { return in.Run(ctx, memory.NewSource(queue)) })
			handled := func() int { return int(in.Stats().Processed) }
			sendWave := func(from int) {
				for i := range wave {
					msg := &handler.Message{ID: fmt.Sprint("healthy/", from+i), Key: []byte("healthy")}
					require.NoError(t, queue.Publish(t.Context(), []*handler.Message{msg})[0])
				}
				awaitHealthy(t, from+wave, handled, func() int { return tt.progress(in.Stats(), backlog) })
			}

			sendWave(0)
			testkit.Never(t, "the end of the trouble", betweenWaves, func() bool { return handled() > wave })
			for _, msg := range msgs[:parties] { // new keys, which wait behind no backlog
				require.NoError(t, queue.Publish(t.Context(), []*handler.Message{{ID: msg.ID + "/late", Payload: msg.Payload}})[0])
			}
			sendWave(wave)
		})
	}
}

// progress measures how far the troubled backlog has come. A whole window of poison may fail twice
// before its first message is stored. Later failures do not count, or endless retries would hide a stall.
func (tt accountTrouble) progress(stats inbox.Stats, backlog int) int {
	passed := int(stats.Stored + stats.Dead)
	if tt.payload == "poison" {
		return passed + min(int(stats.FailedAttempts), 2*backlog)
	}
	return passed
}

// maxPayload is low, so that a backlog of larger messages fits into the test's database.
const maxPayload = 8 << 10

// newConsumer returns a consumer that calls the provider through the ledger. No timeout ends a hanging request.
func (tt accountTrouble) newConsumer(t *testing.T) *inbox.Inbox {
	t.Helper()
	db := pgtest.New(t)
	pool := db.NewPool(t, 6)
	cfg := inbox.Config{
		Schema: db.Schema, Logger: silent(), HandlerTimeout: time.Hour, DrainTimeout: time.Second, MaxPayload: maxPayload,
		MaxInFlight: services.Size(60, 0), WorkAhead: services.Size(16, 0),
	}
	var transport *httpbreaker.Transport
	provider := httpbreaker.Config{Logger: silent(), RequestTimeout: -1, Base: endpoint{closed: t.Context().Done(), status: func(r *http.Request) int {
		switch account := r.URL.Host; {
		case !isTroubled(account):
			return http.StatusOK
		case transport.Breaker(account).State() != breaker.Closed:
			return tt.trial
		}
		return tt.status
	}}}
	if tt.isCapped {
		cfg.Workers, provider.MaxConcurrent = services.Size(44, 200), services.Size(2, 8)
	}
	transport = httpbreaker.New(provider)
	ledger, err := calls.New(pool, calls.Config{Schema: db.Schema, Logger: silent()})
	require.NoError(t, err)
	cfg.Prepare = func(ctx context.Context, msg *handler.Message) error {
		if string(msg.Payload) == "poison" {
			return errors.New("poison")
		}
		_, err := ledger.Do(ctx, msg, "pay", post(transport, "http://"+msg.ID), calls.Options{KeyTTL: time.Hour, Timeout: 30 * time.Minute})
		return err
	}
	in, err := inbox.New(pool, "payments", func(context.Context, pgx.Tx, *handler.Message) error { return nil }, cfg)
	require.NoError(t, err)
	return in
}

func post(transport *httpbreaker.Transport, url string) calls.Func {
	return func(ctx context.Context, _ string) ([]byte, error) {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, http.NoBody)
		if err != nil {
			return nil, err
		}
		resp, err := transport.Client().Do(req)
		if err != nil {
			return nil, err
		}
		defer func() { _ = resp.Body.Close() }()
		return nil, httpbreaker.Check(resp)
	}
}

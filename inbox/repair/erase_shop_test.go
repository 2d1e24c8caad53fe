package repair_test

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/idempotency"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/transports/webhook"
)

// shop is a service that gets the traffic of customer cus_1. Each effect and each call adds a row to the table effects.
type shop struct {
	pool   *pgxpool.Pool
	schema string
	ledger *calls.Ledger
	in     *inbox.Inbox
	out    strings.Builder
}

// runShop starts the service for one step, and returns its answers. The step "first" also decides on the dead letters.
func runShop(url, schema, step string) string {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	s := &shop{pool: must(pgxpool.New(ctx, url)), schema: schema}
	defer s.pool.Close()
	if step == "purge" {
		return fmt.Sprint(must(dedup.NewStore(schema).Purge(ctx, s.pool, 14*24*time.Hour, dedup.PurgeConfig{})), " purged")
	}
	s.ledger = must(calls.New(s.pool, calls.Config{Schema: schema}))
	s.in = must(inbox.New(s.pool, "shipping", s.handle, inbox.Config{Schema: schema, Prepare: s.charge, Logger: slog.New(slog.DiscardHandler)}))
	s.deliver(ctx)
	s.sendWebhook(ctx)
	s.sendRequest(ctx)
	store := inboxstore.New(schema)
	if step == "first" {
		fmt.Fprintln(&s.out, "decisions:", store.Replay(ctx, s.pool, 1, "bob"), store.Discard(ctx, s.pool, 2, "bob"))
	} else {
		fmt.Fprintln(&s.out, "refused:", errors.Is(store.Replay(ctx, s.pool, 1, "bob"), inbox.ErrNoDeadLetter), errors.Is(store.Reopen(ctx, s.pool, 2, "bob"), inbox.ErrRedacted))
	}
	s.drain(ctx)

	msg := &handler.Message{ID: "paid:cus_1"}
	err := pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		_, err := s.ledger.Result(handler.WithCause(ctx, &handler.Cause{Consumer: "shipping", MessageID: dedup.MessageID(msg.ID)}), tx, msg, "charge")
		return err
	})
	fmt.Fprint(&s.out, "result is gone: ", errors.Is(err, calls.ErrNotKept))
	return s.out.String()
}

func (s *shop) charge(ctx context.Context, msg *handler.Message) error {
	if msg.Type == "free" {
		return nil
	}
	_, err := s.ledger.Do(ctx, msg, "charge", func(ctx context.Context, _ string) ([]byte, error) {
		_, err := s.pool.Exec(ctx, `INSERT INTO effects VALUES ('call')`)
		return []byte(`{"customer":"cus_1"}`), err
	}, calls.Options{KeyTTL: time.Hour})
	return err
}

func (s *shop) handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	if strings.HasPrefix(msg.ID, "bad") && !handler.CauseFrom(ctx).Replay {
		return handler.Permanent(errors.New("cus_1 has no address"))
	}
	_, err := tx.Exec(ctx, `INSERT INTO effects VALUES ('effect')`)
	return err
}

func (s *shop) deliver(ctx context.Context) {
	for _, msg := range []*handler.Message{{ID: "paid:cus_1", AliasID: "other:cus_1"}, {ID: "bad:cus_1"}, {ID: "bad-free:cus_1", Type: "free"}} {
		msg.Key, msg.Payload = []byte("cus_1"), []byte(`{"customer":"cus_1"}`)
		fmt.Fprintln(&s.out, "message:", must(s.in.Process(ctx, msg)))
	}
}

func (s *shop) sendWebhook(ctx context.Context) {
	const secret, body = "a secret of the shop's webhooks", `{"customer":"cus_1"}`
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(body))
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodPost, "/", strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("X-GitHub-Event", "push")
	r.Header.Set("X-GitHub-Delivery", "cus_1")
	r.Header.Set("X-Hub-Signature-256", fmt.Sprintf("sha256=%x", mac.Sum(nil)))
	must(webhook.NewHandler(s.in, webhook.GitHub(secret), webhook.Config{})).ServeHTTP(w, r)
	fmt.Fprintln(&s.out, "webhook accepted:", w.Code/100 == 2)
}

func (s *shop) sendRequest(ctx context.Context) {
	keys := must(idempotency.New(s.pool, "shop", idempotency.Config{Schema: s.schema, Scope: func(*http.Request) string { return "web" }}))
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodPost, "/credits", nil)
	r.Header.Set("Idempotency-Key", "k1")
	keys.Handler(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
		w.WriteHeader(http.StatusCreated)
		fmt.Fprint(w, "cus_1")
		return s.handle(r.Context(), tx, &handler.Message{})
	}).ServeHTTP(w, r)
	fmt.Fprintf(&s.out, "request: %d %q\n", w.Code, w.Body)
}

// drain handles all stored messages.
func (s *shop) drain(ctx context.Context) {
	ctx, stop := context.WithCancel(ctx)
	var worker sync.WaitGroup
	worker.Go(func() { _ = s.in.Work(ctx) }) // after a failure, the wait below runs out of time
	for must(s.pool.Exec(ctx, `SELECT FROM inbox_messages`)).RowsAffected() > 0 {
		time.Sleep(10 * time.Millisecond)
	}
	stop()
	worker.Wait()
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

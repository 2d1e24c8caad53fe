package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/idempotency"
)

// receipt is the response to each request.
const receipt = `{"status":"booked"}`

// booking is the decoded payload of [messageOf].
type booking struct {
	Account   int    `json:"account"`
	Amount    int    `json:"amount"`
	Reference string `json:"reference"`
}

// Validate implements [handler.Validator].
func (b booking) Validate() error {
	if b.Account == 0 {
		return errors.New("the account is missing")
	}
	return nil
}

func (b booking) book(ctx context.Context, tx pgx.Tx) error {
	_, err := tx.Exec(ctx, updateAccount, b.Account)
	return err
}

// apiRequests compares HTTP requests with new idempotency keys.
func (b *bench) apiRequests(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	return b.requestsOn(ctx, db, db.pool)
}

// remoteAPIRequests is like apiRequests, with a delay added to each round trip to the database.
func (b *bench) remoteAPIRequests(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	return db.remotely(ctx, workers, func(pool *pgxpool.Pool) (result, error) { return b.requestsOn(ctx, db, pool) })
}

func (b *bench) requestsOn(ctx context.Context, db *database, pool *pgxpool.Pool) (result, error) {
	api, err := db.bookingAPI(pool)
	if err != nil {
		return result{}, err
	}
	ours := newTestServer(api)
	defer ours.Close()
	theirs := newTestServer(&handwritten.API{Pool: pool, Work: bookRequest})
	defer theirs.Close()
	return b.sameEffects(ctx, db, callers, ours.send, theirs.send)
}

// bookingAPI returns [bookRequest] behind Semel's idempotency keys.
func (db *database) bookingAPI(pool *pgxpool.Pool) (http.Handler, error) {
	keys, err := idempotency.New(pool, "bench", idempotency.Config{
		Schema: db.schema, Logger: silent(), Scope: func(*http.Request) string { return "shop" },
	})
	if err != nil {
		return nil, err
	}
	return keys.Handler(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return err
		}
		response, err := bookRequest(r.Context(), tx, body)
		if err == nil {
			_, err = w.Write(response)
		}
		return err
	}), nil
}

func bookRequest(ctx context.Context, tx pgx.Tx, body []byte) ([]byte, error) {
	var b booking
	if err := json.Unmarshal(body, &b); err != nil {
		return nil, err
	}
	return []byte(receipt), b.book(ctx, tx)
}

// ledgerCalls compares messages that are each sent to a provider before their effect.
func (b *bench) ledgerCalls(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	provider := newProvider()
	defer provider.Close()
	h, err := db.callThroughLedger(provider)
	if err != nil {
		return result{}, err
	}
	in, err := db.inbox(db.pool, "bench", h)
	if err != nil {
		return result{}, err
	}
	return b.sameEffects(ctx, db, workers, expect(handler.Processed, in.Process), db.callByHand(provider))
}

// newProvider returns a server that sends a receipt for each request.
func newProvider() testServer {
	return newTestServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // the client reports a broken connection
		_, _ = io.WriteString(w, receipt)
	}))
}

func (db *database) callThroughLedger(provider testServer) (handler.Func, error) {
	ledger, err := calls.New(db.pool, calls.Config{Schema: db.schema, Logger: silent()})
	if err != nil {
		return nil, err
	}
	return handler.Prepared(
		calls.Step(ledger, "book", provider.postBooking, calls.Options{KeyTTL: time.Hour}),
		func(ctx context.Context, tx pgx.Tx, value booking, _ []byte, _ *handler.Message) error {
			return value.book(ctx, tx)
		}), nil
}

func (db *database) callByHand(provider testServer) handleFunc {
	return func(ctx context.Context, msg *handler.Message) error {
		var value booking
		if err := json.Unmarshal(msg.Payload, &value); err != nil {
			return err
		}
		_, err := handwritten.Call(ctx, db.pool, msg.ID, func(key string) ([]byte, error) { return provider.postBooking(ctx, key, value) })
		if err != nil {
			return err
		}
		book := func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error { return value.book(ctx, tx) }
		return expectNew(&handwritten.Consumer{Pool: db.pool, ID: consumerID, Work: book})(ctx, msg)
	}
}

// sameEffects is [bench.sameNewMessages], and checks that each message has one effect.
func (b *bench) sameEffects(ctx context.Context, db *database, n int, semel, baseline handleFunc) (result, error) {
	r, err := b.sameNewMessages(ctx, n, db.counting(semel), db.counting(baseline))
	if err != nil {
		return result{}, err
	}
	return r, db.checkEffects(ctx)
}

// testServer is a server on the loopback interface, whose client keeps a connection for each worker.
type testServer struct {
	*httptest.Server
}

func newTestServer(h http.Handler) testServer {
	s := httptest.NewServer(h)
	s.Client().Transport = &http.Transport{MaxIdleConnsPerHost: workers}
	return testServer{s}
}

func (s testServer) send(ctx context.Context, msg *handler.Message) error {
	_, err := s.post(ctx, msg.ID, msg.Payload)
	return err
}

func (s testServer) postBooking(ctx context.Context, key string, value booking) ([]byte, error) {
	body, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	return s.post(ctx, key, body)
}

func (s testServer) post(ctx context.Context, key string, body []byte) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, s.URL, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Idempotency-Key", key)
	response, err := s.Client().Do(r)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("request %s got %s", key, response.Status)
	}
	return io.ReadAll(response.Body)
}

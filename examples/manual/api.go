package manual

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/idempotency"
	"github.com/semel-go/semel/outbox"
)

// RunAPI adds POST /orders to mux, and runs the service. accountOf returns the account that your login has verified.
func RunAPI(ctx context.Context, service *semel.Service, pool *pgxpool.Pool, mux *http.ServeMux, accountOf func(*http.Request) string) error {
	keys, err := idempotency.New(pool, "shop", idempotency.Config{Scope: accountOf})
	if err != nil {
		return err
	}
	mux.Handle("POST /orders", keys.Handler(CreateOrder))
	return service.Run(ctx, keys.Run) // keys.Run purges old keys, and shares the pool with the consumers
}

// CreateOrder runs once for each key. The order, its event and the response commit together.
func CreateOrder(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
	var input struct{ Item string }
	if err := json.NewDecoder(r.Body).Decode(&input); err != nil {
		http.Error(w, "invalid order", http.StatusBadRequest)
		return err // nothing is kept, so the client may correct its request
	}
	var id string
	err := tx.QueryRow(r.Context(), `INSERT INTO orders (id, item) VALUES (gen_random_uuid(), $1) RETURNING id::text`, input.Item).Scan(&id)
	if err != nil {
		return err
	}
	w.Header().Set("Location", "/orders/"+id)
	w.WriteHeader(http.StatusCreated)
	return outbox.Write(r.Context(), tx, outbox.Event{AggregateType: "order", AggregateID: id, Type: "OrderCreated", Payload: []byte("{}")})
}

// ForOldClients returns the settings of an API whose clients send another header, or no key.
func ForOldClients(accountOf func(*http.Request) string) idempotency.Config {
	return idempotency.Config{
		Scope:           accountOf,
		FallbackKey:     func(r *http.Request) string { return r.Header.Get("X-Idempotency-Key") },
		AllowMissingKey: true, // each repeat of a request without a key takes effect again
	}
}

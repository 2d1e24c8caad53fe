package handwritten

import (
	"bytes"
	"context"
	"crypto/sha256"
	"io"
	"net/http"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// RequestTable creates the table of idempotency keys.
const RequestTable = `
CREATE TABLE requests (
    created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    key        text        NOT NULL PRIMARY KEY,
    body_hash  bytea       NOT NULL,
    response   bytea
)`

// API runs Work once for each Idempotency-Key, and repeats its response. Unlike Semel, it has no
// accounts, timeouts or limit on memory. It keeps no headers, and a concurrent repeat holds a connection.
type API struct {
	Pool *pgxpool.Pool
	Work func(ctx context.Context, tx pgx.Tx, body []byte) (response []byte, err error)
}

// ServeHTTP implements [http.Handler].
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	ctx, key, hash := r.Context(), r.Header.Get("Idempotency-Key"), sha256.Sum256(body)
	var response []byte
	firstHash := hash[:]
	err = pgx.BeginFunc(ctx, a.Pool, func(tx pgx.Tx) error {
		tag, err := tx.Exec(ctx, `INSERT INTO requests (key, body_hash) VALUES ($1, $2) ON CONFLICT DO NOTHING`, key, hash[:])
		if err != nil {
			return err
		}
		if tag.RowsAffected() == 0 {
			return tx.QueryRow(ctx, `SELECT body_hash, response FROM requests WHERE key = $1`, key).Scan(&firstHash, &response)
		}
		if response, err = a.Work(ctx, tx, body); err != nil {
			return err
		}
		_, err = tx.Exec(ctx, `UPDATE requests SET response = $2 WHERE key = $1`, key, response)
		return err
	})
	switch {
	case err != nil:
		w.WriteHeader(http.StatusInternalServerError)
	case !bytes.Equal(firstHash, hash[:]):
		w.WriteHeader(http.StatusUnprocessableEntity)
	default:
		_, _ = w.Write(response) // the client repeats the request if this fails
	}
}

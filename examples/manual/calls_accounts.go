package manual

import (
	"context"
	"net/http"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// ForAccounts returns the settings of a consumer that calls a provider for many accounts.
func ForAccounts() (*httpbreaker.Transport, inbox.Config) {
	transport := httpbreaker.New(httpbreaker.Config{
		// The name is stored, so it must hold no secret.
		Name:          func(r *http.Request) string { return r.URL.Host + "/" + r.Header.Get("Stripe-Account") },
		MaxConcurrent: 8, // the workers that one account can occupy
	})
	return transport, inbox.Config{Workers: 200} // a call holds no connection, so a pool of 10 is enough
}

// SkipClosed ends the messages of closed accounts. Wrap it around the handler that makes the call.
func SkipClosed(next handler.Func) handler.Func {
	return handler.JSON(func(ctx context.Context, tx pgx.Tx, body struct{ Account string }, msg *handler.Message) error {
		var closed bool
		err := tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM accounts WHERE id = $1 AND closed)`, body.Account).Scan(&closed)
		if err != nil {
			return err
		}
		if closed {
			return handler.Skip(ctx, tx, msg)
		}
		return next(ctx, tx, msg)
	})
}

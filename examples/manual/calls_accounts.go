package manual

import (
	"net/http"

	"github.com/semel-go/semel/breaker/httpbreaker"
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

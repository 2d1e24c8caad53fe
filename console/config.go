package console

import (
	"log/slog"
	"net/http"

	"github.com/semel-go/semel/handler"
)

// Config holds the settings of a [Handler]. With the zero value, the handler
// refuses every request.
type Config struct {
	// Authorize returns the rights of a request's sender. The handler calls it
	// once for each page and each action, possibly concurrently. It must
	// authenticate the sender, for example by the service's session cookie. If
	// it is nil, every request is refused.
	Authorize func(r *http.Request) Access

	// Schema is the schema that holds Semel's tables. Defaults to "semel".
	Schema string

	// Title names the installation on each page, for example "shop,
	// production". Defaults to none.
	Title string

	// PublicURL is the console's address in the browser, for example
	// "https://ops.example.com/semel/". Set it behind a proxy that ends TLS or
	// changes the Host header. Forms from this origin are accepted, and with
	// https the cookie is Secure. An invalid value is reported on each page.
	// Defaults to the host and the protocol of each request.
	PublicURL string

	// Codec decodes payloads, and encodes edited payloads and the results of
	// calls. Use the codec of the consumers. Without it, an encoded payload can
	// be replayed but neither shown nor edited.
	Codec handler.Codec

	// Logger receives failed requests, refused forms and failed bulk jobs.
	// Defaults to [slog.Default].
	Logger *slog.Logger
}

// Access is the identity and the rights of one operator. The zero value allows
// nothing.
type Access struct {
	// Name is recorded with each decision and each look at a payload. Payloads
	// and Decide have no effect unless it is a non-empty name that
	// semel dlq assign accepts as an owner.
	Name string

	// View allows all pages. They show ids, keys and error texts, but no
	// payloads or headers. The other rights have no effect without it.
	View bool

	// Payloads allows a look at the payload and headers of a dead letter, and at
	// a provider's reason for refusing a call.
	Payloads bool

	// Decide allows all actions, such as replay and discard. Editing a payload
	// also needs Payloads.
	Decide bool
}

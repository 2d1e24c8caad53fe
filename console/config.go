package console

import (
	"log/slog"
	"net/http"

	"github.com/semel-go/semel/handler"
)

// Config holds the settings of a [Handler]. With the zero value, the handler denies every request.
type Config struct {
	// Authorize returns the permissions of the user making a request. The console calls it once for
	// each page and each action, possibly from several goroutines at once. The function must
	// authenticate the user, for example with your service's session cookie. By default, every
	// request is denied.
	Authorize func(r *http.Request) Access

	// Schema is the schema that holds Semel's tables. Defaults to "semel".
	Schema string

	// Title is the installation name shown on every page, for example "shop, production". Defaults
	// to no title.
	Title string

	// PublicURL is the console's address as the browser sees it, for example
	// "https://ops.example.com/semel/". Set it if the console is behind a proxy that terminates TLS
	// or changes the Host header. The console accepts forms from this origin, and marks its cookie
	// as Secure if the URL uses https. If the value is invalid, every page reports the problem.
	// Defaults to the host and protocol of each request.
	PublicURL string

	// Codec decodes payloads for display, and encodes edited payloads and call results. Use the
	// same codec as your consumers. Without it, an operator can replay an encoded payload, but
	// cannot view or edit it.
	Codec handler.Codec

	// Logger receives log messages about failed requests, rejected forms and failed bulk
	// operations. Defaults to [slog.Default].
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

package providers_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

// A user wrapped the inbox to add a log line, and refused requests silently raised no more alarms.
// The start warns exactly if the inbox will not learn of a refusal.
func TestWrapper_OfTheInbox(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	in := newInbox(t, pgtest.New(t))
	wrapper, late := struct{ webhook.Storer }{in}, &struct{ *inbox.Inbox }{}
	tests := []struct {
		name     string
		storer   webhook.Storer
		accept   webhook.AcceptFunc
		warnings int
	}{
		{name: "Inbox", storer: in},
		{name: "Embedded", storer: struct{ *inbox.Inbox }{in}},
		{name: "EmbeddedAfterTheStart", storer: late},
		{name: "WrapperInAccept", storer: in, accept: wrapper.Store},
		{name: "Wrapper", storer: wrapper, warnings: 1},
		{name: "OnlyAccept", accept: in.Process, warnings: 1},
	}
	refusals := func() int64 { return control.Of(in).RefusedWebhooks()[http.StatusUnauthorized] }
	for _, tt := range tests {
		var log testkit.Log
		late.Inbox = nil
		hook, err := webhook.NewHandler(tt.storer, webhook.GitHub("secret"), webhook.Config{Accept: tt.accept, Logger: log.Logger(slog.LevelWarn)})
		require.NoError(t, err)
		require.Len(t, log.Lines("webhooks will not appear in semel status"), tt.warnings, tt.name)
		late.Inbox = in
		before := refusals()

		respond(hook, notice{body: `{}`}.unsigned())

		require.Equal(t, tt.warnings == 0, refusals() > before, tt.name)
	}
}

// A middleware wrapped the ResponseWriter to log the status. That silently removed the time limit for a body.
func TestWrapper_OfTheResponseWriter(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name        string
		wrapped     bool
		serverLimit time.Duration
		warnings    int
	}{
		{name: "Plain"},
		{name: "Wrapped", wrapped: true, warnings: 1},
		{name: "ServerHasItsOwnLimit", wrapped: true, serverLimit: time.Minute},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var log testkit.Log
			hook := setup(t, webhook.GitHub("secret"), webhook.Config{Logger: log.Logger(slog.LevelWarn)})
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if tt.wrapped {
					w = struct{ http.ResponseWriter }{w}
				}
				hook.ServeHTTP(w, r)
			}))
			server.Config.ReadTimeout = tt.serverLimit
			server.Start()
			defer server.Close()

			for range 2 {
				r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, server.URL, nil)
				require.NoError(t, err)
				response, err := server.Client().Do(r)
				require.NoError(t, err)
				require.NoError(t, response.Body.Close())
			}

			require.Len(t, log.Lines("ReadTimeout is off"), tt.warnings)
		})
	}
}

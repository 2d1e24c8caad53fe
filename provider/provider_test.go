package provider_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/jobs"
	"github.com/semel-go/semel/provider"
)

// A mistake in the settings is an error at the start, which names the remedy and no secret.
func TestNew_Refuses(t *testing.T) {
	t.Parallel()

	type config = provider.Config
	const url = "https://api.example.com"
	b := setup(t)
	ledger, err := calls.New(b.Pool, calls.Config{})
	require.NoError(t, err)
	oauth := &clientcredentials.Config{TokenURL: url + "/token"}
	limited := httpbreaker.Config{MaxRate: ledger.Rate(1, time.Second)}
	named := httpbreaker.Config{Name: func(*http.Request) string { return "account" }}
	loggingIn := httpbreaker.Config{Login: func(context.Context, string) (httpbreaker.Token, error) { return nil, errLater }}
	tests := []struct {
		name string
		cfg  config
		want string
	}{
		{name: "Empty", want: "URL is empty"},
		{name: "NoScheme", cfg: config{URL: "api.example.com/s3cret"}, want: "http or https URL"},
		{name: "Query", cfg: config{URL: url + "?key=s3cret"}, want: "without a query"},
		{name: "Space", cfg: config{URL: url + "/s3cret "}, want: "must be escaped"},
		{name: "TwoNames", cfg: config{URL: url, Name: "psp", Transport: named}, want: "both Name and Transport.Name"},
		{name: "RateWithoutURL", cfg: config{Name: "mail", Rate: 1}, want: "Rate needs URL"},
		{name: "MaxRateWithoutURL", cfg: config{Name: "mail", Transport: limited}, want: "Rate needs URL"},
		{name: "NegativeRate", cfg: config{URL: url, Rate: -1}, want: "negative"},
		{name: "PerWithoutRate", cfg: config{URL: url, Per: time.Minute}, want: "Rate is not"},
		{name: "TwoRates", cfg: config{URL: url, Rate: 1, Transport: limited}, want: "both Rate and Transport.MaxRate"},
		{name: "LoginWithoutURL", cfg: config{Name: "mail", OAuth: oauth}, want: "login needs URL"},
		{name: "TwoLogins", cfg: config{URL: url, OAuth: oauth, Transport: loggingIn}, want: "both OAuth and Transport.Login"},
		{name: "NoTokenURL", cfg: config{URL: url, OAuth: &clientcredentials.Config{ClientSecret: "s3cret"}}, want: "TokenURL"},
		{name: "SlowLogin", cfg: config{URL: url, OAuth: oauth, Rate: 5, Per: time.Minute}, want: "AuthStyle"},
		{name: "HeaderOfStripe", cfg: config{URL: url, KeyHeader: "X-Idempotency-Key", Calls: calls.Stripe()}, want: `reads only "Idempotency-Key"`},
		{name: "HeaderOfAdyen", cfg: config{URL: url, KeyHeader: "X-Idempotency-Key", Calls: calls.Adyen()}, want: `reads only "Idempotency-Key"`},
		{name: "HeaderOfMollie", cfg: config{URL: url, KeyHeader: "X-Idempotency-Key", Calls: calls.Mollie()}, want: `reads only "Idempotency-Key"`},
		{name: "HeaderOfPayPal", cfg: config{URL: url, KeyHeader: "Idempotency-Key", Calls: calls.PayPal()}, want: `reads only "PayPal-Request-Id"`},
		{name: "HeaderWithoutKeys", cfg: config{URL: url, KeyHeader: "Idempotency-Key", Calls: withoutKeys().Calls}, want: "KeyTTL is not positive"},
		{name: "HeaderWithoutURL", cfg: config{Name: "mail", KeyHeader: "Idempotency-Key", Calls: withKeys().Calls}, want: "need URL"},
		{name: "InvalidKeyHeader", cfg: config{URL: url, KeyHeader: "Idempotency-Key:", Calls: withKeys().Calls}, want: "name of a header"},
		{name: "FixedKey", cfg: config{URL: url, KeyHeader: "Key", Calls: withKeys().Calls, Header: http.Header{"key": {"s3cret"}}}, want: "one idempotency key"},
		{name: "InvalidHeader", cfg: config{URL: url, Header: http.Header{"Bearer s3cret": nil}}, want: "name in Header"},
		{name: "LineBreak", cfg: config{URL: url, Header: http.Header{"Authorization": {"s3cret\n"}}}, want: "trim it"},
		{name: "UntypedWasItDone", cfg: config{URL: url, Calls: calls.Options{WasItDone: askUntyped}}, want: "set Call.WasItDone"},
		{name: "Ledger", cfg: config{URL: url, Ledger: calls.Config{Grace: -1}}, want: "Grace"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			_, err := provider.New(b.Pool, tt.cfg)

			require.ErrorContains(t, err, tt.want)
			require.NotContains(t, err.Error(), "s3cret")
		})
	}
	require.Contains(t, panicOf(t, func() { b.provider(t, config{Name: "mail"}).SDKClient() }), "needs Config.URL")
	require.Contains(t, panicOf(t, func() { b.provider(t, config{Transport: named}).Breaker() }), "remove the gate")
}

// The breaker has the name of the host as httpbreaker writes it, unless the provider has its own name.
// A preset accepts its header in any case.
func TestNew_Name(t *testing.T) {
	t.Parallel()
	b := setup(t)

	for want, cfg := range map[string]provider.Config{
		"api.example.com":      {URL: "https://API.example.com:443/v1", KeyHeader: "paypal-request-id", Calls: calls.PayPal()},
		"api.example.com:8443": {URL: "https://api.example.com:8443"},
		"psp":                  {URL: "https://api.example.com", Name: "psp"},
	} {
		p := b.provider(t, cfg)

		require.Equal(t, want, p.Breaker().Name())
		require.Len(t, p.Stats(), 1)
		require.Equal(t, want, p.Stats()[0].Name)
	}
}

// One request an hour is allowed. After a replica has used it, no other one with that name gets a turn, not even
// through an SDK or at another host. A provider with another name has its own rate.
func TestProvider_RateIsSharedByName(t *testing.T) {
	t.Parallel()
	b := setup(t, paid)
	otherHost := serve(t, b).URL
	replica := func(name string) *provider.Provider {
		return b.provider(t, provider.Config{URL: b.server.URL, Name: name, Rate: 1, Per: time.Hour})
	}
	viaSDK := func(p *provider.Provider) error {
		ctx, cancel := context.WithTimeout(t.Context(), testkit.ShortTimeout)
		defer cancel()
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, otherHost, nil)
		require.NoError(t, err)
		resp, err := p.SDKClient().Do(req)
		if err == nil {
			_ = resp.Body.Close()
		}
		return err
	}
	for _, name := range []string{"psp", "other"} {
		_, err := provider.Get[payment](t.Context(), replica(name), provider.Request{})
		require.NoError(t, err)
	}

	require.Error(t, viaSDK(replica("psp")))

	require.Len(t, b.requests(), 2)
	require.Equal(t, 2, b.Count(t, `SELECT count(*) FROM rates`))
}

// loginServer issues tokens, and passes the requests that have one on to the mock.
type loginServer struct {
	api http.Handler

	// refusals is the number of logins that fail with status.
	refusals, logins atomic.Int64
	status           int
}

func (s *loginServer) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	switch {
	case req.URL.Path != "/token" && req.Header.Get("Authorization") == "Bearer t0ken-t0ken":
		s.api.ServeHTTP(w, req)
	case req.URL.Path != "/token":
		w.WriteHeader(http.StatusUnauthorized)
	case s.refusals.Add(-1) >= 0:
		w.WriteHeader(s.status)
		_, _ = io.WriteString(w, `{"error":"invalid_client","error_description":"s3cret is wrong"}`)
	default:
		s.logins.Add(1)
		_, _ = io.WriteString(w, `{"access_token":"t0ken-t0ken","expires_in":3600}`)
	}
}

func (s *loginServer) config(t *testing.T) provider.Config {
	t.Helper()
	cfg := withKeys()
	cfg.URL = serve(t, s).URL
	cfg.OAuth = &clientcredentials.Config{ClientID: "shop", ClientSecret: "s3cret", TokenURL: cfg.URL + "/token", AuthStyle: oauth2.AuthStyleInHeader}
	return cfg
}

// runJobs adds n jobs for h, and waits until each is handled or dead. Its consumer has no gate, and four attempts.
func (b *testBundle) runJobs(t *testing.T, n int, h provider.Handler[bill], logger *slog.Logger) {
	t.Helper()
	queue := jobs.NewQueue("bank", inbox.Config{Schema: b.Schema, Logger: logger, Retry: inbox.Retry{Attempts: 4, Delay: time.Millisecond, MaxDelay: time.Millisecond}})
	kind := jobs.Define(queue, "charge", jobs.Spec[bill]{ID: func(b bill) string { return b.Invoice }})
	for i := range n {
		require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
			_, err := kind.Add(t.Context(), tx, bill{Invoice: fmt.Sprint("INV-", i), Cents: 100})
			return err
		}))
	}
	consumer := queue.Consumer(kind.Run(h))
	defer inboxkit.Works(t, b.InboxOn(t, b.Pool, consumer.Name, consumer.Handler, consumer.Config))()
	testkit.AwaitCount(t, "finished jobs", n, func() int {
		return b.Count(t, `SELECT (SELECT count(*) FROM effects) + (SELECT count(*) FROM dead_letters)`)
	})
}

// Many jobs run at once under a rate, and one login serves them all.
func TestProvider_LogsInOnce(t *testing.T) {
	t.Parallel()
	b := setup(t, paid)
	login := &loginServer{api: b}
	cfg := login.config(t)
	cfg.Rate = 500

	b.runJobs(t, 20, charge[payment]().At(b.provider(t, cfg)), nil)

	require.Len(t, b.effects(t), 20)
	require.Len(t, b.keys(), 20)
	require.EqualValues(t, 1, login.logins.Load())
}

// The login fails for seconds, and quotes the secret. The jobs wait without a gate, even if their provider has no keys,
// and no log has the secret.
func TestProvider_OutageOfTheLogin(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, status := range []int{http.StatusUnauthorized, http.StatusServiceUnavailable} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			t.Parallel()
			b := setup(t, paid)
			login := &loginServer{api: b, status: status}
			login.refusals.Store(2)
			var log testkit.Log
			cfg := login.config(t)
			cfg.KeyHeader, cfg.Calls, cfg.Transport.Logger = "", withoutKeys().Calls, log.Logger(slog.LevelDebug)

			b.runJobs(t, 5, charge[payment]().At(b.provider(t, cfg)), log.Logger(slog.LevelDebug))

			require.Empty(t, b.Letters(t))
			require.Len(t, b.requests(), 5)
			require.True(t, log.Has("log in", fmt.Sprint(status)), log.String())
			require.NotContains(t, log.String(), "s3cret")
		})
	}
}

// The provider refuses more requests than the jobs have attempts. They wait without a gate, and none becomes a dead letter.
func TestProvider_Outage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const jobCount, refusals = 3, 20
	replies := append(slices.Repeat([]reply{unavailable}, refusals), paid)
	for name, at := range map[string]func(*provider.Provider) provider.Handler[bill]{"Call": charge[payment]().At, "Read": read[payment]().At} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, replies...)

			b.runJobs(t, jobCount, at(b.provider(t, withKeys())), nil)

			require.Empty(t, b.Letters(t))
			require.Len(t, b.requests(), refusals+jobCount)
		})
	}
	t.Run("WithoutHTTP", func(t *testing.T) {
		t.Parallel()
		b := setup(t)
		var dials atomic.Int64
		mail := provider.Call[bill, struct{}]{Then: record[struct{}], Send: func(context.Context, string, bill) (struct{}, error) {
			if dials.Add(1) <= refusals {
				return struct{}{}, calls.NotSent(errors.New("connection refused"))
			}
			return struct{}{}, nil
		}}

		b.runJobs(t, jobCount, mail.At(b.provider(t, provider.Config{Name: "mail", Calls: withoutKeys().Calls})), nil)

		require.Empty(t, b.Letters(t))
		require.EqualValues(t, refusals+jobCount, dials.Load())
	})
}

// A mail server refuses an address. That message becomes a dead letter, but the breaker counts no failure, so a few
// such messages cannot hold up the others.
func TestProvider_RefusalsAreNoOutage(t *testing.T) {
	t.Parallel()
	b := setup(t)
	p := b.provider(t, provider.Config{Name: "mail", Calls: withoutKeys().Calls})
	in := b.Inbox(t, provider.Call[bill, struct{}]{Send: func(context.Context, string, bill) (struct{}, error) {
		return struct{}{}, handler.Permanent(errors.New("no such mailbox"))
	}}.At(p).Func(), inbox.Config{})

	inboxkit.RequireOutcome(t, in, message("m1"), handler.Dead)

	require.Zero(t, p.Stats()[0].Failures)
	require.EqualValues(t, "permanent", b.letter(t).Reason)
}

// The provider's breaker is the one that its requests open, so it works as a gate, and the metrics show it.
func TestProvider_Gate(t *testing.T) {
	t.Parallel()
	b := setup(t, unavailable)
	cfg := provider.Config{URL: b.server.URL, Name: "psp"}
	cfg.Transport.Breaker.OpenFor = time.Hour
	p := b.provider(t, cfg)
	in := b.Inbox(t, read[payment]().At(p).Func(), inbox.Config{Gates: []*breaker.Breaker{p.Breaker()}})
	inboxkit.Works(t, in)

	_, err := in.Store(t.Context(), message("m1"))
	require.NoError(t, err)

	inboxkit.AwaitPausedBy(t, in, "dependency")
	require.Equal(t, breaker.Open, p.Stats()[0].State)
}

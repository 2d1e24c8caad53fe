package kafkaconn

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"golang.org/x/oauth2"

	"github.com/semel-go/semel/internal/testkit/certtest"
)

func setClientCredentials(t *testing.T, secret, file string) {
	t.Helper()
	t.Setenv(oauthIDVariable, "relay")
	t.Setenv(oauthSecretVariable, secret)
	t.Setenv(oauthSecretFileVariable, file)
}

func serveTokens(t *testing.T, h http.HandlerFunc) string {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

func answerJSON(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		_, _ = w.Write([]byte(body))
	}
}

// The broker gets the token for our scopes, with the extensions of Confluent Cloud.
func TestOAuth_Login(t *testing.T) { //nolint:paralleltest // sets variables
	setClientCredentials(t, "hunter2", "")
	url := serveTokens(t, func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		token := fmt.Sprint(id, " ", secret, " ", r.PostFormValue("grant_type"), " ", r.PostFormValue("scope"))
		answerJSON(http.StatusOK, fmt.Sprintf(`{"access_token": %q}`, token))(w, r)
	})
	opts, err := oauthFlags{url: url, scopes: "a, api://b/.default", extensions: "logicalCluster=lkc-1, extension_identityPoolId='pool-2'"}.options(tlsFiles{})
	require.NoError(t, err)
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(url[len("http://"):]))...)
	require.NoError(t, err)
	defer client.Close()
	mechanisms, _ := client.OptValue(kgo.SASL).([]sasl.Mechanism)

	_, sent, err := mechanisms[0].Authenticate(t.Context(), "")

	require.NoError(t, err)
	require.Equal(t, "n,,\x01auth=Bearer relay hunter2 client_credentials a api://b/.default\x01identityPoolId=pool-2\x01logicalCluster=lkc-1\x01\x01", string(sent))
}

// Auth0 issues a token only for an audience, which no flag could set.
func TestOAuth_Audience(t *testing.T) { //nolint:paralleltest // sets variables
	setClientCredentials(t, "hunter2", "")
	url := serveTokens(t, func(w http.ResponseWriter, r *http.Request) {
		if r.PostFormValue("audience") != "urn:shop:kafka" {
			answerJSON(http.StatusForbidden, `{"error": "access_denied"}`)(w, r)
			return
		}
		answerJSON(http.StatusOK, `{"access_token": "token"}`)(w, r)
	})
	login := func(args ...string) error {
		var f Flags
		flags := flag.NewFlagSet("relay", flag.ContinueOnError)
		f.Declare(flags, "")
		require.NoError(t, flags.Parse(append(args, "-kafka", url[len("http://"):], "-kafka-login", "oauthbearer", "-kafka-oauth-url", url)))
		cluster, err := f.Cluster()
		require.NoError(t, err)
		client, err := cluster.NewClient()
		require.NoError(t, err)
		defer client.Close()
		mechanisms, _ := client.OptValue(kgo.SASL).([]sasl.Mechanism)
		_, _, err = mechanisms[0].Authenticate(t.Context(), "")
		return err
	}

	require.NoError(t, login("-kafka-oauth-audience", "urn:shop:kafka"))
	require.ErrorContains(t, login(), "check -kafka-oauth-audience")
}

func TestOAuth_BadSettings(t *testing.T) { //nolint:paralleltest // sets variables
	const url = "https://login.example.com/token"
	for _, tt := range []struct { //nolint:paralleltest // sets variables
		name         string
		flags        oauthFlags
		secret, file string
		want         string
	}{
		{name: "NoURL", secret: "hunter2", want: "needs -kafka-oauth-url"},
		{name: "PlainHTTP", flags: oauthFlags{url: "http://login.example.com/token"}, secret: "hunter2", want: "must use https"},
		{name: "NameLikeLoopback", flags: oauthFlags{url: "HTTP://127.0.0.1.example.com/"}, secret: "hunter2", want: "must use https"},
		{name: "SecretInURL", flags: oauthFlags{url: "https://relay:hunter2@login.example.com/"}, secret: "hunter2", want: "without credentials"},
		{name: "NoScheme", flags: oauthFlags{url: "login.example.com/token"}, secret: "hunter2", want: "must be like https://"},
		{name: "NoSecret", flags: oauthFlags{url: url}, want: "needs either $KAFKA_OAUTH_CLIENT_SECRET or"},
		{name: "TwoSecrets", flags: oauthFlags{url: url}, secret: "hunter2", file: "hunter2", want: "needs either"},
		{name: "SecretInPlaceOfPath", flags: oauthFlags{url: url}, file: "hunter2", want: "read the file of $KAFKA_OAUTH_CLIENT_SECRET_FILE"},
		{name: "EmptyFile", flags: oauthFlags{url: url}, file: certtest.File(t, "\r\n"), want: "is empty"},
		{name: "ExtensionWithoutValue", flags: oauthFlags{url: url, extensions: "a=b,hunter2"}, secret: "hunter2", want: "item 2 is not like"},
		{name: "ReservedExtension", flags: oauthFlags{url: url, extensions: "auth=hunter2"}, secret: "hunter2", want: "is not auth"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			setClientCredentials(t, tt.secret, tt.file)

			_, err := tt.flags.options(tlsFiles{})

			require.ErrorContains(t, err, tt.want)
			require.NotContains(t, err.Error(), "hunter2")
		})
	}
}

// An error names the remedy, and never repeats a secret from the endpoint's answer.
func TestOAuth_EndpointFails(t *testing.T) { //nolint:paralleltest // sets variables
	setClientCredentials(t, "hunter2", "")
	var followed atomic.Bool
	elsewhere := serveTokens(t, func(http.ResponseWriter, *http.Request) { followed.Store(true) })
	for want, h := range map[string]http.HandlerFunc{
		"redirects are not followed":       http.RedirectHandler(elsewhere, http.StatusTemporaryRedirect).ServeHTTP,
		"check $KAFKA_OAUTH_CLIENT_ID":     answerJSON(http.StatusBadRequest, `{"error": "invalid_client", "error_description": "hunter2"}`),
		"check -kafka-oauth-scopes":        answerJSON(http.StatusBadRequest, `{"error": "invalid_scope"}`),
		"status 500":                       answerJSON(http.StatusInternalServerError, `{"error": "hunter2"}`),
		"the response has no access token": answerJSON(http.StatusOK, `<html>hunter2`),
		"EOF":                              func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	} {
		_, err := tokenEndpoint{url: serveTokens(t, h) + "?hunter2", clientID: "relay"}.request(t.Context())

		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "hunter2")
	}
	require.False(t, followed.Load())
}

func TestOAuth_RotatedSecret(t *testing.T) { //nolint:paralleltest // sets variables
	file := certtest.File(t)
	setClientCredentials(t, "", file)
	endpoint := tokenEndpoint{clientID: "relay", url: serveTokens(t, func(w http.ResponseWriter, r *http.Request) {
		_, secret, _ := r.BasicAuth()
		answerJSON(http.StatusOK, fmt.Sprintf(`{"access_token": %q}`, secret))(w, r)
	})}
	for _, secret := range []string{"old", "new"} {
		certtest.Replace(t, file, secret, "\r\n")

		token, err := endpoint.request(t.Context())

		require.NoError(t, err)
		require.Equal(t, secret, token.AccessToken)
	}
}

func TestTokenCache(t *testing.T) {
	t.Parallel()

	errDown := errors.New("the endpoint is down")
	// A step waits, and then asks for a token. The n-th request gets the token n.
	type step struct {
		wait          time.Duration
		down, refused bool
		want          string // want is empty for an error.
	}
	tests := []struct {
		name     string
		lifetime time.Duration
		steps    []step
	}{
		{name: "RenewedEarly", lifetime: time.Hour, steps: []step{{want: "1"}, {wait: 44 * time.Minute, want: "1"}, {wait: 2 * time.Minute, want: "2"}}},
		{name: "UnknownLifetime", steps: []step{{want: "1"}, {wait: 59 * time.Second, want: "1"}, {wait: time.Second, want: "2"}}},
		{name: "OutlastsOutage", lifetime: time.Hour, steps: []step{
			{want: "1"}, {wait: 50 * time.Minute, down: true, want: "1"}, {wait: 10 * time.Minute, down: true}, {wait: tokenRetryDelay, want: "4"},
		}},
		{name: "SparesFailingEndpoint", lifetime: time.Hour, steps: []step{{down: true}, {}, {wait: tokenRetryDelay, want: "2"}}},
		{name: "Refused", lifetime: time.Hour, steps: []step{
			{want: "1"}, {refused: true, want: "1"}, {wait: time.Minute, want: "2"}, {wait: time.Minute, want: "2"},
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				requests, down := 0, false
				cache := newTokenCache(func(context.Context) (*oauth2.Token, error) {
					requests++
					if down {
						return nil, errDown
					}
					token := &oauth2.Token{AccessToken: fmt.Sprint(requests)}
					if tt.lifetime > 0 {
						token.Expiry = time.Now().Add(tt.lifetime)
					}
					return token, nil
				})
				for i, s := range tt.steps {
					time.Sleep(s.wait)
					down = s.down
					if s.refused {
						cache.OnBrokerConnect(kgo.BrokerMetadata{}, 0, nil, kerr.SaslAuthenticationFailed)
					}
					token, err := cache.get(t.Context())
					require.Equal(t, s.want, token, "step %d", i)
					require.Equal(t, s.want == "", errors.Is(err, errDown), "step %d", i)
				}
			})
		})
	}
}

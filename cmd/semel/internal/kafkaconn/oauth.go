package kafkaconn

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/internal/misread"
)

// With -kafka-login oauthbearer, the command gets an OAuth token from an HTTP endpoint, and logs in to the
// brokers with that token. This file has the settings and the request; [tokenCache] keeps the token.

// Environment variables for the client credentials of OAUTHBEARER.
const (
	oauthIDVariable         = "KAFKA_OAUTH_CLIENT_ID"
	oauthSecretVariable     = "KAFKA_OAUTH_CLIENT_SECRET"      //nolint:gosec // a variable's name
	oauthSecretFileVariable = "KAFKA_OAUTH_CLIENT_SECRET_FILE" //nolint:gosec // a variable's name
)

// oauthFlags configure -kafka-login oauthbearer.
type oauthFlags struct{ url, scopes, audience, extensions string }

// options checks the flags and the credentials, and returns the client's options for the login.
func (f oauthFlags) options(files tlsFiles) ([]kgo.Opt, error) {
	endpoint := tokenEndpoint{
		url: input.Bare(f.url), clientID: input.Bare(os.Getenv(oauthIDVariable)),
		scopes: splitList(f.scopes), audience: input.Bare(f.audience), files: files,
	}
	if err := endpoint.check(); err != nil {
		return nil, err
	}
	extensions, err := parseExtensions(f.extensions)
	if err != nil {
		return nil, err
	}
	tokens := newTokenCache(endpoint.request)
	login := oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		token, err := tokens.get(ctx)
		return oauth.Auth{Token: token, Extensions: extensions}, err
	})
	return []kgo.Opt{kgo.SASL(login), kgo.WithHooks(tokens)}, nil
}

// saslExtension matches a name and a value that RFC 7628 allows.
var saslExtension = regexp.MustCompile(`^([A-Za-z]+)\s*=\s*([ -~]+)$`)

// parseExtensions reads -kafka-oauth-extensions: the name=value pairs that a login sends with its token.
func parseExtensions(text string) (map[string]string, error) {
	extensions := map[string]string{}
	for i, item := range input.Names(text) {
		// An item may be copied from the settings of a Java client, which needs this prefix.
		match := saslExtension.FindStringSubmatch(strings.TrimPrefix(item, "extension_"))
		if match == nil || match[1] == "auth" { // RFC 7628 reserves this name for the token
			return nil, fmt.Errorf("-kafka-oauth-extensions: item %d is not like logicalCluster=lkc-123; a name has only letters, and is not auth", i+1)
		}
		extensions[match[1]] = input.Bare(match[2])
	}
	return extensions, nil
}

// tokenEndpoint issues tokens for client credentials.
type tokenEndpoint struct {
	url, clientID string
	scopes        []string
	audience      string
	files         tlsFiles
}

func (e tokenEndpoint) check() error {
	u, err := url.Parse(e.url)
	switch {
	case e.url == "":
		return errors.New("-kafka-login oauthbearer needs -kafka-oauth-url")
	case err != nil || misread.URL(e.url) || u.Hostname() == "" || u.User != nil || u.Scheme != "https" && u.Scheme != "http":
		return errors.New("-kafka-oauth-url must be like https://login.example.com/token, without credentials")
	case u.Scheme == "http" && !isLoopback(u.Hostname()):
		return errors.New("-kafka-oauth-url must use https: only a loopback address may receive the client secret without TLS")
	case e.clientID == "":
		return fmt.Errorf("-kafka-login oauthbearer needs $%s", oauthIDVariable)
	}
	_, err = clientSecret()
	return err
}

func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}

// clientSecret returns the secret from its variable or its file.
func clientSecret() (string, error) {
	secret, path := strings.TrimSpace(os.Getenv(oauthSecretVariable)), input.Bare(os.Getenv(oauthSecretFileVariable))
	switch {
	case (secret == "") == (path == ""): // neither or both
		return "", fmt.Errorf("-kafka-login oauthbearer needs either $%s or $%s", oauthSecretVariable, oauthSecretFileVariable)
	case secret != "":
		return secret, nil
	}
	text, err := readCredential("$"+oauthSecretFileVariable, path)
	if err != nil {
		return "", err
	}
	secret = strings.TrimSpace(string(text))
	if secret == "" {
		return "", fmt.Errorf("the file of $%s is empty", oauthSecretFileVariable)
	}
	return secret, nil
}

// request obtains a token. It reads the secret and the CAs each time, so that a rotation
// needs no restart.
func (e tokenEndpoint) request(ctx context.Context) (*oauth2.Token, error) {
	secret, err := clientSecret()
	if err != nil {
		return nil, err
	}
	client, err := e.httpClient()
	if err != nil {
		return nil, err
	}
	config := clientcredentials.Config{ClientID: e.clientID, ClientSecret: secret, TokenURL: e.url, Scopes: e.scopes}
	if e.audience != "" {
		config.EndpointParams = url.Values{"audience": {e.audience}}
	}
	token, err := config.Token(context.WithValue(ctx, oauth2.HTTPClient, client))
	if err != nil {
		return nil, fmt.Errorf("get a token from -kafka-oauth-url: %s", describeTokenError(err))
	}
	return token, nil
}

// httpClient trusts the CAs of the system and of -kafka-ca. It follows no redirect, which
// would take the secret elsewhere.
func (e tokenEndpoint) httpClient() (*http.Client, error) {
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if e.files.ca != "" {
		if err := e.files.addCAs(roots); err != nil {
			return nil, err
		}
	}
	return &http.Client{
		Transport: &http.Transport{
			Proxy:             http.ProxyFromEnvironment,
			TLSClientConfig:   &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots},
			DisableKeepAlives: true,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

// describeTokenError returns the cause and the remedy. It quotes no free text of the
// endpoint's answer, which may repeat the secret.
func describeTokenError(err error) string {
	if failed, ok := errors.AsType[*url.Error](err); ok {
		if errors.As(err, new(x509.UnknownAuthorityError)) {
			return failed.Err.Error() + ": add the endpoint's CA to the file of -kafka-ca"
		}
		return failed.Err.Error()
	}
	refusal, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return "the response has no access token: check the URL"
	}
	status := refusal.Response.StatusCode
	switch code := refusal.ErrorCode; {
	case code == "invalid_scope", code == "invalid_request":
		return fmt.Sprintf("status %d, %s: check -kafka-oauth-scopes", status, code)
	case code == "unauthorized_client", code == "unsupported_grant_type":
		return fmt.Sprintf("status %d, %s: check the client's secret, and allow it the grant client_credentials", status, code)
	case code == "invalid_client", status == http.StatusUnauthorized:
		return fmt.Sprintf("status %d: the credentials were rejected: check $%s and the client secret", status, oauthIDVariable)
	case code == "access_denied":
		return fmt.Sprintf("status %d, %s: check -kafka-oauth-audience, and the client's access to that audience", status, code)
	case status/100 == 3:
		return fmt.Sprintf("status %d: redirects are not followed: give the final URL", status)
	}
	return fmt.Sprintf("status %d", status)
}

package httpbreaker

import (
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/semel-go/semel/internal/provider/request"
)

// maxLoginForm is the size up to which a form may be a login. It has room for a signed assertion.
const maxLoginForm = 16 << 10

// effectOf says what a request that is no login can change at the provider.
func (c *Config) effectOf(req *http.Request) request.Effect {
	switch {
	case c.HasEffect != nil && !c.HasEffect(req):
		return request.Harmless
	case c.HasEffect == nil && (req.Method == "" || req.Method == http.MethodGet || req.Method == http.MethodHead):
		return request.Read
	}
	return request.Write
}

// asksForToken reports whether req is an OAuth 2 login by client credentials. Other grants are not harmless,
// because they may use up a code or a refresh token.
func asksForToken(req *http.Request) bool {
	isForm := strings.HasPrefix(req.Header.Get("Content-Type"), "application/x-www-form-urlencoded")
	if !isForm || req.GetBody == nil || req.ContentLength > maxLoginForm {
		return false
	}
	body, err := req.GetBody()
	if err != nil {
		return false
	}
	defer func() { _ = body.Close() }()
	text, _ := io.ReadAll(io.LimitReader(body, maxLoginForm))
	form, _ := url.ParseQuery(string(text))
	return form.Get("grant_type") == "client_credentials"
}

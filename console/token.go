package console

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
)

// Each form carries a token against cross-site request forgery (CSRF).
// The token is derived from a random cookie and the operator's name.
// Another site can read neither the cookie nor the page. The server keeps no
// state, so each replica accepts the forms of the others.
//
// [http.CrossOriginProtection] is not enough: it accepts a request that has neither Origin nor
// Sec-Fetch-Site. Behind a proxy that forwards only cookies and listed headers, every browser's request
// looks like that.
const (
	tokenCookie = "semel_console"
	tokenField  = "token"

	// minSecret is the length of [rand.Text].
	minSecret = 26
)

// issueToken returns the token for the forms of a page. It sets the cookie if
// the browser has none.
func (h *Handler) issueToken(r *request) string {
	secret, ok := secretOf(r.http)
	if !ok {
		secret = rand.Text()
		http.SetCookie(r.w, h.public.Cookie(r.http, tokenCookie, secret))
	}
	return tokenOf(secret, r.Access.Name)
}

// hasToken reports whether the parsed form of r came from one of our pages.
func hasToken(r *http.Request, name string) bool {
	secret, ok := secretOf(r)
	return ok && hmac.Equal([]byte(r.PostForm.Get(tokenField)), []byte(tokenOf(secret, name)))
}

func secretOf(r *http.Request) (string, bool) {
	cookie, err := r.Cookie(tokenCookie)
	if err != nil || len(cookie.Value) < minSecret {
		return "", false
	}
	return cookie.Value, true
}

func tokenOf(secret, name string) string {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(name))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

package web

import (
	"crypto/rand"
	"crypto/subtle"
	"net/http"
	"strings"
)

// A SecretPath is a random first segment of all addresses. It keeps the other users of a machine out of a
// console without a login. A cookie would not: browsers send it to every port of the machine.
type SecretPath string

// NewSecretPath returns a path that cannot be guessed.
func NewSecretPath() SecretPath { return SecretPath(rand.Text()) }

// Guard passes the requests below the path to h, and refuses all others.
func (p SecretPath) Guard(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		first, _, hasSlash := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
		switch {
		case subtle.ConstantTimeCompare([]byte(first), []byte(p)) != 1:
			http.Error(w, "Open the whole address that semel console printed. It changes with each start.", http.StatusForbidden)
		case !hasSlash: // relative addresses would leave the path
			Redirect(w, "/"+string(p)+"/")
		default:
			h.ServeHTTP(w, r)
		}
	})
}

package web

import (
	"context"
	"net/http"
	"strings"
)

// Segment returns the last segment of a request's path. It alone chooses the
// page, so that the console works under any prefix.
func Segment(r *http.Request) string {
	return r.URL.Path[strings.LastIndexByte(r.URL.Path, '/')+1:]
}

// Redirect sends the browser to an address, which may be relative. [http.Redirect] would resolve it against
// a path whose prefix may be stripped.
func Redirect(w http.ResponseWriter, address string) {
	w.Header().Set("Location", address)
	w.WriteHeader(http.StatusSeeOther)
}

// Protect sets the headers that confine a page to its own assets and keep it
// out of caches and frames.
func Protect(header http.Header) {
	header.Set("Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "+
		"connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'")
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Referrer-Policy", "same-origin")
	header.Set("Cross-Origin-Resource-Policy", "same-origin")
	header.Set("Cache-Control", "no-store")
}

type signOutKey struct{}

// WithSignOut marks a request whose pages offer a button that ends the session.
func WithSignOut(ctx context.Context) context.Context {
	return context.WithValue(ctx, signOutKey{}, true)
}

// HasSignOut reports whether [WithSignOut] marked the request.
func HasSignOut(ctx context.Context) bool { return ctx.Value(signOutKey{}) != nil }

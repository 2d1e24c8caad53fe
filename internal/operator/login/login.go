// Package login signs operators in to the command semel console. [Form] checks
// passwords against a file, and [Header] believes a proxy.
//
// Both wrap the console's handler, whose Authorize must be [Access]. A request
// that is not signed in has no rights there, even if a wrapper passed it on.
package login

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"net/netip"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/operator/web"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

type accessKey struct{}

// Access returns the name and the rights of a request's signed-in operator.
func Access(r *http.Request) console.Access {
	access, _ := r.Context().Value(accessKey{}).(console.Access)
	return access
}

func withOperator(ctx context.Context, name string, mayAct bool) context.Context {
	return context.WithValue(ctx, accessKey{}, console.Access{Name: name, View: true, Payloads: mayAct, Decide: mayAct})
}

// checkName accepts the names that the audit can record. Its error does not
// quote the name, which may be a misplaced password.
func checkName(name string) error {
	switch {
	case name == "":
		return errors.New("the name is empty")
	case dlqstore.CheckOwner(name) != nil:
		return fmt.Errorf("a name must be UTF-8 of at most %d bytes, without control characters or surrounding spaces", dlqstore.MaxOwnerBytes)
	}
	return nil
}

// peer returns the other end of the TCP connection. Headers such as
// X-Forwarded-For are ignored, because any client can write them.
func peer(r *http.Request) netip.Addr {
	address, _ := netip.ParseAddrPort(r.RemoteAddr) // an error gives the zero address, which matches no proxy
	return address.Addr().Unmap().WithZone("")
}

// needsNoLogin reports whether r asks for one of the two files that a [page] loads.
func needsNoLogin(r *http.Request) bool {
	segment := web.Segment(r)
	return segment == "style.css" || segment == "icon.svg"
}

//go:embed page.html
var pageHTML string

var pageTemplate = template.Must(template.New("").Parse(pageHTML))

// page is the only answer to a visitor who is not signed in. It shows nothing
// of the installation, not even its title.
type page struct {
	Title, Text string

	// Form is nil on a page that only refuses.
	Form *fields

	// Typed is the operator's text in a form that was refused: see [web.Address.Typed].
	Typed string
}

// fields are the contents of the sign-in form.
type fields struct {
	Name string

	// Next is the page to open after the sign-in.
	Next string

	// Typed becomes [page.Typed].
	Typed string

	// Address is the console's public URL if that uses HTTPS, and otherwise empty. The form links to it,
	// because the session's cookie then does not work over plain HTTP.
	Address string
}

func (p page) show(w http.ResponseWriter, status int) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	if status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Form") // the status needs a scheme, and browsers open no dialog for this one
	}
	w.WriteHeader(status)
	_ = pageTemplate.Execute(w, p) // fails only if the browser is gone
}

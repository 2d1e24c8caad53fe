// Package console serves the operator's page. It shows the causes of dead
// letters, the story of one message, the outbox and the calls with an unknown
// outcome. An operator can replay, edit and discard messages there.
//
//	page := console.New(pool, console.Config{
//		Authorize: func(r *http.Request) console.Access {
//			user := signedIn(r) // your own authentication
//			return console.Access{Name: user.Name, View: user.Staff, Payloads: user.OnCall, Decide: user.OnCall}
//		},
//	})
//	defer page.Close()
//	mux.Handle("/admin/semel/", page)
//
// The command semel console serves the same page, on loopback or behind a
// login of its own.
//
// # Mounting
//
// All addresses in the pages are relative, and the handler reads only the last
// segment of a path. It therefore works under any prefix that ends in a slash,
// with or without [net/http.StripPrefix]. Replicas need no shared secret and no
// sticky sessions. Behind a proxy, set [Config.PublicURL].
//
// # Protection
//
// The handler has no sign-in. [Config.Authorize] decides on each request, and
// without it every page is refused. Only the stylesheet, the script and the icon
// are public.
//
// Each action is a POST with a token, from the same origin. It is recorded with
// the operator's name in the table decisions. A look at a payload is such an
// action: if it cannot be recorded, the payload stays hidden.
//
// Error texts, ids and keys are not payloads. Every viewer sees them, so keep
// personal data out of errors.
//
// # Load
//
// The handler reads only while a page is open. All viewers share the snapshot of
// the overview, which are read on one connection. Each other request, and each
// bulk job, uses one connection at a time. If the consumers need the whole pool,
// give the handler a small pool of its own.
//
// # Privileges
//
// Viewing needs the role [schema.Operator]. Decisions also need
// [schema.Application], and decisions on events [schema.Relay].
package console

// Package console serves the operator's page. It shows the causes of dead
// letters, the history of one message, the outbox and the calls with an unknown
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
// # Pages
//
// The headline of the overview names the most urgent concern. In a consumer's row, an operator can
// pause or retire it. On the page of a dead letter, "Show payload" leads to the editor. If a
// provider has refused a call, "Show response" displays its error response.
//
// The page Accounts lists each account with waiting messages: whether it is rate limited or down,
// and whether its backlog is growing. That trend compares two of the console's own readings, so it
// appears a few seconds after the first visit.
//
// The page Timers finds a timer by its exact name, id or key. If the service has set the timer again
// since its page was opened, the console refuses to run or remove it.
//
// The pages Waiting and Dead letters search the errors for a text. "Run now" keeps each key's order.
// A removal takes all messages of a cause, whatever the search was.
//
// The charts of each page show the start of its first concern, up to 6 hours back. If an operator
// chooses a range, it applies to all pages until the operator chooses "automatic".
//
// # Limits of the pages
//
// The overview shows a short outage, fresh failures and duplicates under "No action required yet".
// If an outage or a failure lasts, it moves to "Action required", as a pause does after
// an hour. If a table is listed under "Could not be checked", the page may miss a problem in it.
//
// A page updates itself, except for a part in which the operator uses a form or has selected text. A note
// says when that part is out of date. The page of an unknown call, an event or a timer does not change while it
// offers a decision. Typed text outlasts an update, the end of a session and an outage of the database. If its form
// is gone or was refused, the page shows the text for copying.
//
// The pages work without JavaScript. Only a running consumer counts the messages in its broker.
// Without such a count a page says "unknown", and for a stopped consumer it shows the last count.
// Lost database commits are shown, but only the command semel recover repairs them.
//
// A button acts only on the messages that its page counted, not on those that failed later.
// "Run now" also leaves out messages that a worker holds, and records a decision for each message.
// In a large inbox it continues in the background. If the console restarts meanwhile, press it again.
//
// The page Waiting examines the 10,000 delayed messages that are due first, and as many ready ones.
// Beyond that it says "at least", and a rare cause may be missing. "Run now" still reaches all
// messages with the chosen cause. To find them, it reads all stored messages of the consumer.
//
// A search in errors finds a literal text in upper or lower case, even in the stack of a panic. It also finds
// a cause as the pages print it, with * for its ids and numbers.
// "Run now" then acts only on the matches, and matching dead letters are listed one by one. A search
// gives up after 5 seconds. For dead letters, a link then continues the search with the older ones. For
// waiting messages, use the command "semel inbox groups -search", which has no such limit.
//
// A JSON payload is shown indented, up to 64 KB and 32 levels. The editor and the download have its
// original bytes. The charts cover 15 minutes, an hour, 6 hours, 24 hours or 7 days of the recorded activity.
// A cookie keeps an operator's choice, and a link can set it, as ?range=24h.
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
// the overview, which is read on one connection. Each other request, and each
// bulk job, uses one connection at a time. If the consumers need the whole pool,
// give the handler a small pool of its own.
//
// # Privileges
//
// Viewing needs the role [schema.Operator]. Decisions also need
// [schema.Application], and decisions on events [schema.Relay].
package console

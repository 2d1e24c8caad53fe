// Package console serves a web interface for operators. It shows dead letters grouped by their
// errors, the history of a message, the outbox, and calls whose outcome is unknown. Operators can
// also replay, edit and discard messages there.
//
// The console is an HTTP handler that you mount in your own server, behind your own authentication:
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
// The command "semel console" serves the same interface, either on a loopback address or with its
// own login.
//
// # Pages
//
//   - The headline of the overview shows the most urgent issue. Each consumer has a row there, in
//     which an operator can pause or retire the consumer.
//   - On the page of a dead letter, "Show payload" leads to the editor. If a provider has rejected
//     a call, "Show response" displays the provider's error response.
//   - The page Accounts lists each account that has waiting messages. It shows whether the account
//     is rate limited or down, and whether its backlog is growing. The console computes that trend
//     from two of its own readings, so the trend appears a few seconds after the first visit.
//   - The page Timers finds a timer by its exact name, id or key. If your service has set the timer
//     again since the timer's page was opened, the console refuses to run or remove it.
//   - The pages Waiting and Dead letters can search the errors for a text. They group messages with
//     similar errors into error groups, which the console calls causes. "Run now" preserves the
//     order of each key's messages. Removing the waiting messages of an error group removes only
//     those that match the current search.
//
// The charts on each page go back to the beginning of the page's first issue, but at most 6 hours.
// If an operator chooses a time range, that range applies to all pages until the operator chooses
// "automatic". The available ranges are 15 minutes, 1 hour, 6 hours, 24 hours and 7 days. The
// choice is kept in a cookie, and a link can set it with a query such as ?range=24h.
//
// # Limits of the pages
//
// The overview lists a short outage, recent failures and duplicates under "No action required yet".
// If an outage or a failure continues, it moves to "Action required". A pause moves there after an
// hour. If a table is listed under "Could not be checked", the page may be missing a problem in
// that table.
//
// Pages update themselves automatically, except for a part in which the operator is using a form or
// has selected text. A note appears when that part is out of date. The page of an unknown call, an
// event or a timer does not change while it offers a decision. Text that the operator has typed
// survives an update, the end of a session and an outage of the database. If the form has
// disappeared or was rejected, the page shows the text so that it can be copied. The pages also
// work without JavaScript.
//
// Only a running consumer can count the messages that are waiting in its broker. If there is no
// such count, the page shows "unknown". For a stopped consumer, it shows the last count. The
// console shows when the database has lost commits, but only the command "semel recover" can repair
// that.
//
// A button acts only on the messages that its page has counted, and not on messages that have
// failed since then. "Run now" also skips messages that a worker has already taken, and records a
// decision in the audit log for each message. In a large inbox, it continues in the background. If
// the console restarts during that time, press the button again.
//
// The page Waiting examines the 10,000 delayed messages that are due first, and up to 10,000
// messages that are ready. If there are more, it shows its counts with "at least", and a rare error
// group may be missing. "Run now" still acts on all messages of the chosen error group. To find
// them, it reads all stored messages of the consumer.
//
// A search in the errors finds literal text, ignoring case, even in the stack trace of a panic. You
// can also search for an error group as the pages display it, with * in place of ids and numbers.
// After a search, "Run now" acts only on the matching messages, and matching dead letters are
// listed individually.
//
// A search stops after 5 seconds. For dead letters, a link then lets you continue the search among
// the older ones. For waiting messages, use the command "semel inbox groups -search", which has no
// time limit.
//
// A JSON payload is displayed with indentation if it has at most 64 KB and 32 levels. The editor
// and the download always contain the original bytes.
//
// # Mounting
//
// All links in the pages are relative, and the handler looks only at the last segment of the path.
// You can therefore mount it under any prefix that ends in a slash, with or without
// [net/http.StripPrefix]. Several replicas need neither a shared secret nor sticky sessions. If the
// console is behind a proxy, set [Config.PublicURL].
//
// # Protection
//
// The handler has no login of its own. Your function [Config.Authorize] decides what each request
// may do, and without that function all pages are denied. Only the stylesheet, the script and the
// icon are public.
//
// Every action is a POST request that must have a token and come from the same origin. The console
// records each action, with the operator's name, in the table named decisions. Viewing a payload
// counts as an action, so the payload stays hidden if the action cannot be recorded.
//
// Error texts, ids and keys are not protected like payloads. Everyone who can view the console sees
// them, so keep personal data out of your errors.
//
// # Load
//
// The handler reads from the database only while a page is open. All viewers share one snapshot of
// the overview, which is read on one connection. Every other request, and every bulk operation,
// uses one connection at a time. If your consumers need their whole pool, give the console a small
// pool of its own.
//
// # Privileges
//
// To view the pages, the console's database role needs the privileges of [schema.Operator]. To make
// decisions, it also needs those of [schema.Application], and for decisions about events those of
// [schema.Relay].
package console

// Package provider simulates an unreliable provider of invoices or payments. It
// completes work after client timeouts, resets connections, responds twice,
// goes down for maintenance, and crashes. It is an HTTP server, meant to run as
// a separate process.
//
//	POST /invoices         creates an invoice on every call
//	POST /keyed/invoices   creates one invoice per Idempotency-Key
//	GET  /invoices?number= the invoices of this number, also /keyed
//	POST /token            a new token, see [Access]
//	GET  /counts           calls and effects, see [Counts]
//	GET  /faults           the configuration, see [Faults]; PUT sets it
//
// The provider records requests and effects in its ledger, a file with one JSON
// [Entry] per line. It syncs the ledger before it responds. Tests count ledger
// entries instead of responses, and a restarted provider restores its state
// from them.
//
// A client must check that a response matches its request. net/http can read
// extra bytes after a response as the response to the next request on that
// connection.
//
// A client that sends "Prefer: processing" receives status 102 once its request
// is in the ledger.
package provider

package main

import (
	"fmt"
	"io"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/history"
)

// A request is one that the service's own API has answered under an Idempotency-Key; see package idempotency.
// semel show finds it by that key.

// historyRequest returns the JSON form of a request.
func historyRequest(r history.Request) output.Object {
	o := output.Object{"api": r.API, "idempotency_key": r.Key, "route": r.Route, "status": r.Status, "response_bytes": r.Size}
	o.PutText("scope", r.Scope)
	o.PutText("key_id", r.KeyID)
	o.PutTime("created_at", r.CreatedAt)
	o.PutTime("keep_until", r.KeepUntil)
	return o
}

func printRequest(w io.Writer, r history.Request) {
	printNames(w, "account", r.Scope, "route", r.Route, "response of", display.Count(int64(r.Size), "byte"), "encoded with key", r.KeyID)
	fmt.Fprintf(w, "  %s  received; a repeat gets the same response at least until %s\n", output.Time(r.CreatedAt), output.Time(r.KeepUntil))
}

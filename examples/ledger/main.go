// Ledger is a double-entry ledger that publishes an event for each entry and
// order change. Several relays share the outbox and publish thousands of events
// a second.
//
//	go run ./examples/ledger
package main

import "github.com/semel-go/semel/examples/internal/example"

// Roles of the child processes.
const (
	writerRole = "__writer"
	relayRole  = "__relay"
)

func main() {
	example.Main(example.Program{
		Name: name,
		Run:  runExample,
		Roles: map[string]example.Role{
			writerRole: example.Child(write),
			relayRole:  example.Child(relay),
		},
	})
}

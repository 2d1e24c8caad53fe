package main

import (
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/outbox"
)

// census is a user's own telemetry, with only the methods that the release requires.
type census struct {
	inbox.Observer
	consumers int
}

func (c *census) AddConsumer(*inbox.Inbox) { c.consumers++ }
func (*census) AddRelay(*outbox.Relay)     {}

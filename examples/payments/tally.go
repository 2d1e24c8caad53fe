package main

import (
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/webhook"
)

// tally counts sent callbacks, regardless of their outcome.
type tally struct {
	produced, distinct int64
	seen               map[content]struct{}
}

// content is equal for copies of a callback. It covers the id, the type and the
// stable part of the body.
type content struct {
	id          dedup.ID
	fingerprint int64
}

// add counts a callback. One without a valid id always counts as distinct,
// because its copies cannot be recognized.
func (t *tally) add(c callback) {
	t.produced++
	if c.id == "" {
		t.distinct++
		return
	}
	stable := webhook.Stripe().Fingerprint(&handler.Message{Payload: c.body})
	k := content{dedup.MessageID(c.id), dedup.Fingerprint(c.kind, stable)}
	if _, known := t.seen[k]; known {
		return
	}
	if t.seen == nil {
		t.seen = make(map[content]struct{})
	}
	t.seen[k] = struct{}{}
	t.distinct++
}

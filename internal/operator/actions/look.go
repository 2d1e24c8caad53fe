package actions

import (
	"context"

	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// Payloads may hold personal data. So the audit records each time that an operator is shown a payload. Such
// an entry is called a look.

// LookAtLetter records a look at the payload of a dead letter. The purpose is empty for a plain
// look, or a word such as "download". Like all looks, it works for a database role that may otherwise only
// read.
func (s Store) LookAtLetter(ctx context.Context, db inboxstore.DB, letter int64, purpose, by string) error {
	return s.decisions.Record(ctx, db, audit.Decision{Action: audit.Look, By: by, LetterID: letter, Detail: purpose})
}

// LookAtMessage records a look at the payload of a stored message.
func (s Store) LookAtMessage(ctx context.Context, db inboxstore.DB, message *inboxstore.Record, by string) error {
	return s.decisions.Record(ctx, db, audit.Decision{
		Action: audit.Look, By: by, ConsumerID: message.ConsumerID, MessageID: message.MessageID, LetterID: message.DeadLetterID,
	})
}

// LookAtEvent records a look at the payload of an event.
func (s Store) LookAtEvent(ctx context.Context, db inboxstore.DB, id, by string) error {
	return s.decisions.Record(ctx, db, audit.Decision{Action: audit.Look, By: by, EventID: id})
}

// LookAtResult records a look at the result of a call.
func (s Store) LookAtResult(ctx context.Context, db inboxstore.DB, call callstore.Ref, by string) error {
	return s.decisions.Record(ctx, db, audit.Decision{
		Action: audit.Look, By: by, ConsumerID: call.ConsumerID, MessageID: call.MessageID, Detail: "result of " + call.Step,
	})
}

// LookAtErrorBody records a look at the body of a provider's error.
func (s Store) LookAtErrorBody(ctx context.Context, db inboxstore.DB, call callstore.Ref, by string) error {
	return s.decisions.Record(ctx, db, audit.Decision{
		Action: audit.Look, By: by, ConsumerID: call.ConsumerID, MessageID: call.MessageID, Detail: "provider's reason for " + call.Step,
	})
}

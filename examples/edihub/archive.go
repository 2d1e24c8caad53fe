package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
)

// retentionYears is the legal retention period of invoices.
const retentionYears = 10

// manifest describes an archived interchange and is stored next to it.
type manifest struct {
	Interchange string    `json:"interchange"`
	Event       string    `json:"event"`
	UNBRef      string    `json:"unbRef"`
	Sender      string    `json:"sender"`
	Recipient   string    `json:"recipient"`
	ReceivedAt  time.Time `json:"receivedAt"`
	RetainUntil time.Time `json:"retainUntil"`
	Object      string    `json:"object"`
	Bytes       int       `json:"bytes"`
	SHA256      string    `json:"sha256"`
}

// archive is the consumer that keeps an immutable copy of each interchange. The
// copy and its manifest depend only on the event. A retry after a crash writes
// the same bytes, which the store accepts.
type archive struct {
	claims claims
	store  outbox.ArchiveStore
}

// Validate runs before copy.
func (e received) Validate() error {
	if e.Raw == "" {
		return errors.New("the event has no claim check")
	}
	return nil
}

// copy runs before the transaction, so a slow store holds no database
// connection. A repeat is harmless, so it needs no ledger.
func (a archive) copy(ctx context.Context, e received, msg *handler.Message) (*manifest, error) {
	m, raw, err := a.describe(ctx, e, msg)
	if err != nil {
		return nil, err
	}
	text, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return nil, err
	}
	if err := a.store.Create(ctx, m.Object, raw, m.RetainUntil); err != nil {
		return nil, err
	}
	if err := a.store.Create(ctx, m.Object+".manifest.json", append(text, '\n'), m.RetainUntil); err != nil {
		return nil, err
	}
	return m, verify(ctx, a.store, m.Object, m.SHA256)
}

// record is the handler. It writes the row for the archived copy.
func (archive) record(ctx context.Context, tx pgx.Tx, _ received, m *manifest, _ *handler.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO archived (interchange, event, object, sha256, retain_until) VALUES ($1, $2, $3, $4, $5)`,
		m.Interchange, m.Event, m.Object, m.SHA256, m.RetainUntil)
	return err
}

func (a archive) describe(ctx context.Context, e received, msg *handler.Message) (*manifest, []byte, error) {
	if msg.OccurredAt.IsZero() {
		return nil, nil, handler.Permanent(fmt.Errorf("compute retention of event %q: the event has no timestamp", msg.ID))
	}
	raw, err := a.claims.redeem(ctx, e.Raw)
	if err != nil {
		return nil, nil, err
	}
	at := msg.OccurredAt.UTC()
	return &manifest{
		Interchange: msg.CorrelationID, Event: msg.ID,
		UNBRef: e.UNBRef, Sender: e.Sender, Recipient: e.Recipient,
		ReceivedAt: at, RetainUntil: at.AddDate(retentionYears, 0, 0),
		Object: at.Format("2006/01/02/") + msg.ID + ".edi", Bytes: len(raw), SHA256: hashOf(raw),
	}, raw, nil
}

// verify reads an object back and checks its hash.
func verify(ctx context.Context, store outbox.ArchiveStore, object, sha256 string) error {
	kept, err := store.Read(ctx, object)
	if err == nil && hashOf(kept) != sha256 {
		err = errors.New("checksum mismatch")
	}
	if err != nil {
		return fmt.Errorf("verify archived object %q: %w", object, err)
	}
	return nil
}

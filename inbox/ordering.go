package inbox

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
)

// Ordering is the order guarantee for messages of one key.
type Ordering int

const (
	// PerKey handles messages of a key one after another in this process, in order. A stored
	// or dead message does not block its key.
	PerKey Ordering = iota

	// Strict applies messages of a key in the order received, also after failures. A stored
	// or dead message blocks its key until it is handled or discarded. Later messages of
	// that key wait in the inbox.
	//
	// The source must give a key to one process at a time. Kafka does; RabbitMQ does with a
	// single active or exclusive consumer. Transactions must be READ COMMITTED, so that
	// removing a message sees the ones stored behind it meanwhile.
	Strict

	// ViaInbox stores all messages first and handles them in the order stored, as with
	// Strict. Use it for sources that need an immediate answer.
	ViaInbox
)

var orderingNames = [...]string{PerKey: "per_key", Strict: "strict", ViaInbox: "via_inbox"}

// String returns the ordering's name.
func (o Ordering) String() string {
	if o >= 0 && int(o) < len(orderingNames) {
		return orderingNames[o]
	}
	return "unknown"
}

// ErrUnordered is returned by [Inbox.Run] when ordering [Strict] is asked for and
// the source does not keep the order of a key.
var ErrUnordered = errors.New("source does not keep the order of a key")

// checkOrder refuses a source that cannot keep the order that was asked for.
func (in *Inbox) checkOrder(src handler.Source) error {
	if in.cfg.Ordering != Strict {
		return nil
	}
	ordered, ok := src.(handler.OrderedSource)
	if !ok {
		return fmt.Errorf("%w: ordering %s was asked for, and %T has no KeepsOrder (handler.OrderedSource)", ErrUnordered, Strict, src)
	}
	if err := ordered.KeepsOrder(); err != nil {
		return fmt.Errorf("%w: ordering %s was asked for: %w", ErrUnordered, Strict, err)
	}
	return nil
}

// ErrIsolation is returned at start when [Strict] or [ViaInbox] is set and transactions
// are not READ COMMITTED.
var ErrIsolation = errors.New("transactions are not READ COMMITTED")

// checkIsolation asks the server, because a role or database default may set the level.
func (in *Inbox) checkIsolation(ctx context.Context) error {
	if in.cfg.Ordering == PerKey {
		return nil
	}
	var level string
	err := pgx.BeginTxFunc(ctx, in.pool, in.cfg.TxOptions, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, `SELECT current_setting('transaction_isolation')`, pgx.QueryExecModeExec).Scan(&level)
	})
	switch {
	case err != nil:
		return fmt.Errorf("read the transaction isolation level: %w", in.explainPooler(err))
	case level != string(pgx.ReadCommitted):
		return fmt.Errorf("%w but %q, which ordering %s does not support: set TxOptions.IsoLevel to pgx.ReadCommitted and use row locks in the handler",
			ErrIsolation, level, in.cfg.Ordering)
	}
	return nil
}

package inbox

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
)

// Ordering says what messages of one key wait for.
type Ordering int

const (
	// PerKey handles messages of a key one after another in this process, in order.
	// One that is stored for a later attempt, or dead, lets its key go on.
	PerKey Ordering = iota

	// Strict has messages of a key take effect one after another in the order
	// received, also past failures. What follows one that is stored or dead waits
	// in the inbox behind it, until that one is handled, replayed or discarded.
	// Other keys go on.
	//
	// It needs a source that gives one key to one process at a time: Kafka does,
	// RabbitMQ where the queue has a single active consumer or is consumed
	// exclusively. And it needs READ COMMITTED: who takes a message out of the
	// inbox must see what came behind it meanwhile.
	Strict

	// ViaInbox stores all messages first and handles them in the order stored, as
	// strictly as with Strict. For sources that want their answer at once.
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

// ErrIsolation is returned at start when messages of a key are to keep their order
// and transactions do not see what others commit meanwhile.
var ErrIsolation = errors.New("transactions are not READ COMMITTED")

// checkIsolation finds out what isolation the handlers' transactions have, by
// whatever set it.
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
		return fmt.Errorf("look at the isolation of transactions: %w", in.explainPooler(err))
	case level != string(pgx.ReadCommitted):
		return fmt.Errorf("%w but %q, and ordering %s was asked for: who takes a message out of the inbox must see what came behind it; set TxOptions.IsoLevel to pgx.ReadCommitted and take row locks where a handler needs more",
			ErrIsolation, level, in.cfg.Ordering)
	}
	return nil
}

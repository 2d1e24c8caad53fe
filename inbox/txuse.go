package inbox

import (
	"context"
	"log/slog"

	"github.com/semel-go/semel/inbox/internal/attempt"
	"github.com/semel-go/semel/internal/brokers/producers"
)

// manyWithoutTx is the number of messages that [reporter.noteTxUse] watches. It warns if none of their
// handlers has used its transaction.
const manyWithoutTx = 20

// noteTxUse counts a processed message, and warns once of a handler that seems to write through
// a pool of its own. Such a handler gives correct results until the first crash or retry.
func (r *reporter) noteTxUse(ctx context.Context, it *attempt.Item) {
	use := it.TxUse()
	if use == attempt.TxNotNeeded || r.isOfSchedule(it) {
		return
	}

	// allLack counts this message. It returns true only once: at message number manyWithoutTx, if no handler
	// has used its transaction until then.
	if r.logged.txUses.allLack(use == attempt.TxUsed, manyWithoutTx) {
		r.log().WarnContext(ctx, "the handler has not used its transaction: its effects elsewhere can happen twice",
			slog.Int("messages", manyWithoutTx),
			slog.String("todo", "write through tx, make calls in handler.Prepared, or end unwanted messages with handler.Skip"))
	}
}

// isOfSchedule reports whether the message belongs to a cron job: it is the clock, which is the
// timer of the schedule, or one of its runs. Neither counts for the warning. The clock's statements are
// Semel's own, and a run often has work that needs no transaction, such as deleting old files.
func (r *reporter) isOfSchedule(it *attempt.Item) bool {
	msg := it.Message
	return msg.Origin.Transport == producers.Timer && (isClock(msg) || producers.IsRunID(r.consumer, msg.ID))
}

package attempt

import (
	"context"
	"errors"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
)

var errUsedAfterBatch = errors.New("middleware used the transaction after handler.Batch")

type batchFunc = func(context.Context, pgx.Tx, []*handler.Message, []*handler.Cause) error

// collection holds the messages of a batch for one [handler.Batch].
type collection struct {
	run    *batchFunc
	msgs   []*handler.Message
	causes []*handler.Cause
}

// Collect is called by [handler.Batch]. In a batch it postpones run until all handlers have returned.
func (tx *handlerTx) Collect(run *batchFunc, msg *handler.Message, cause *handler.Cause) bool {
	if tx.collections == nil || tx.collected || tx.returned.Load() {
		return false
	}
	i := slices.IndexFunc(*tx.collections, func(c collection) bool { return c.run == run })
	if i < 0 {
		i, *tx.collections = len(*tx.collections), append(*tx.collections, collection{run: run})
	}
	c := &(*tx.collections)[i]
	c.msgs, c.causes, tx.collected = append(c.msgs, msg), append(c.causes, cause), true
	return true
}

// runCollected runs the postponed functions, on behalf of the first part that has one.
func (tx *transaction) runCollected(ctx context.Context, p *part) result.Result {
	if !p.faults.collected {
		return result.Result{}
	}
	for _, c := range tx.collections {
		run := FailAfterContext(func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
			return (*c.run)(ctx, tx, c.msgs, c.causes)
		})
		if res := tx.call(ctx, p, run, &handlerTx{Tx: tx.Tx, txFaults: &txFaults{}}); res.Kind != 0 {
			return res
		}
	}
	tx.collections = nil
	return result.Result{}
}

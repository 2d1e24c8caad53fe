package attempt

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/tables/stored"
)

// A batch handles several messages in one transaction, so that they share the cost of its round trips
// and its COMMIT. An item is one message, and a part is the state of that item in the transaction. A
// batch takes the same steps as a single message, in [transaction.handle]:
//
//  1. queueBatch locks their keys, and claims all messages with one statement.
//  2. findBatchDuplicates finds the messages that had a record already. Their handlers do not run.
//  3. The other handlers run, one after another.
//  4. leaveTogether removes the inbox rows of ordered messages, and the transaction commits.
//
// A batch covers only the common case. If a handler fails, or a message needs special treatment, the
// whole transaction rolls back with the result Undone. Each message then runs again alone, and only
// that run counts as an attempt. [part.resultInBatch] has the exceptions.

const (
	// maxBatchTime is the time after which a batch's handlers are cancelled. It bounds the delay
	// that a slow handler causes its neighbours, unless that handler ignores its context.
	maxBatchTime = time.Second

	// closeGuard closes the cursor of queries/batch_guard.sql. While that cursor is open, any COMMIT
	// fails. Otherwise a handler's own COMMIT would record messages whose handlers have not run yet.
	closeGuard  = "close semel_batch"
	batchCommit = closeGuard + "; commit"
)

var (
	errSlowBatch = errors.New("batch took too long")
	errUndone    = errors.New("a message of the batch must run alone")

	errForeignSavepoint = errors.New("the handler may have rolled back to a savepoint of another message")
)

// batch is the state that only a transaction of several messages has.
type batch struct {
	// unclaimed counts the messages that the batch's claim did not win.
	unclaimed int64

	// meetsBacklog reports that a message with one of the batch's keys waits in a breaker's backlog. The batch
	// could overtake that message, so it is undone.
	meetsBacklog bool

	// collections has the messages that are gathered for [handler.Batch] and [handler.Queued].
	collections []*collection

	// hasSavepoint reports that a handler of the batch has executed SAVEPOINT.
	hasSavepoint bool

	// caller runs the handlers on the batch's goroutine, see [Hooks.Guard].
	caller Caller

	// watchdog is the context of [Hooks.Guard]. It ends only when a running handler would also have been
	// cancelled outside a batch. Before that time, the handler cannot count as stuck.
	watchdog batchContext

	// started counts the handlers that have begun.
	started int

	// last is the latest run of user code. It gets the blame if the batch's goroutine is lost.
	last userCall
}

// userCall is one run of user code.
type userCall struct {
	part *part
	view *handlerTx
}

// SetBatchLockTimeout sets the lock_timeout of the next batches. It is at least a millisecond.
func (r *Runner) SetBatchLockTimeout(d time.Duration) { r.batchLockTimeout.Store(d.Milliseconds()) }

// runBatch handles several items in one transaction, and writes the result of items[i] to results[i].
//
// It uses two contexts. The handlers get ctx, which ends after the short time that a batch may take.
// The watchdog, which abandons a stuck handler, gets watched, which lasts a HandlerTimeout longer. So
// a handler that is merely too slow for a batch does not count as stuck. Both contexts also end with
// the context of any item, for example at a shutdown.
func (r *Runner) runBatch(items []*Item, results []result.Result) {
	limit := min(r.BatchTime, r.cfg.HandlerTimeout)
	watched, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer time.AfterFunc(limit+r.cfg.HandlerTimeout, cancel).Stop() // the last handler starts within limit
	ctx, end := context.WithCancelCause(watched)
	defer end(nil)
	// A slow batch is cancelled, and has no deadline of its own. A breaker would count an exceeded
	// deadline as a failure of the service that the handler was calling.
	defer time.AfterFunc(limit, func() { end(errSlowBatch) }).Stop()
	deadline := time.Now().Add(r.cfg.HandlerTimeout)
	tx := r.newTransaction(items...)
	tx.batch.watchdog = batchContext{Context: watched, own: items[0].Context, deadline: deadline.Add(limit)}
	for i, it := range items {
		tx.parts[i].ctx = batchContext{Context: ctx, own: it.Context, deadline: deadline}
		if i == 0 || it.Context.Done() != items[i-1].Context.Done() { // items that end together need only one callback
			defer context.AfterFunc(it.Context, cancel)()
		}
		if it.Context.Err() != nil { // AfterFunc cancels in another goroutine, which may be too late
			cancel()
		}
	}

	cause, res := tx.handle(&tx.parts[0].ctx)
	tx.end(ctx)
	// The handler that ended the batch may have executed COMMIT itself, which resolveClaim finds out. That
	// would have committed all claims, so it is enough to check one.
	if cause != nil {
		res = r.resolveClaim(cause.Context, cause.Item, res)
	}
	for i := range tx.parts {
		results[i] = tx.parts[i].resultInBatch(cause, res)
	}
}

// resultInBatch turns res, the result of the whole transaction, into the result of one message. Cause
// is the part that ended the transaction early, or nil.
//
// After a rollback, even that part gets Undone and uses no attempt, because the writes of another
// handler in the same transaction may have made it fail.
func (p *part) resultInBatch(cause *part, res result.Result) result.Result {
	own := res
	switch {
	case p.record.Found: // another transaction has recorded the message, whatever became of this one
		return p.recorded(p.record)
	case res.Kind == result.Committed:
		return p.committed()
	case res.Kind == result.HandlerCommitted, res.Kind == result.Escaped && p.sharedCall(cause):
		// Writes of this message are committed, so it must not simply run again.
	case res.Kind == result.CommitFailed && !result.RolledBack(res.Err):
		// The COMMIT is in doubt for every message.
	default:
		own = result.Failure(p.Context, result.Undone, cmp.Or(res.Err, errUndone))
	}
	if res.Claim != nil {
		own.Claim = &result.Claim{Stamp: p.stamp, Err: res.Claim.Err}
	}
	return own
}

// queueBatch queues the settings of a batch, one claim for all its messages, and their checks. It also
// queues the removal of the inbox rows of unordered messages.
func (tx *transaction) queueBatch(b *pgx.Batch) {
	r := tx.runner
	lock := strconv.FormatInt(max(r.batchLockTimeout.Load(), 1), 10) // 0 would mean no limit
	idle := strconv.FormatInt((r.cfg.HandlerTimeout + r.cfg.WatchdogGrace).Milliseconds(), 10)
	settings := b.Queue(r.sql("batch_settings"), lock, idle)
	b.Queue(r.sql("batch_guard"))
	settings.QueryRow(func(row pgx.Row) error {
		var common receipt // all claims of a batch share one transaction id and one time
		var server durable.Server
		// The three nil targets skip the results of the statement's calls of set_config.
		err := row.Scan(server.Targets(&common.xid, &common.stamp, nil, nil, nil)...)
		for i := range tx.parts {
			tx.parts[i].receipt, tx.parts[i].server = common, server
		}
		return err
	})

	r.handlerLock.queueAll(b, tx.parts)

	// Either all messages of a batch are stored, or none is. The claim of stored messages updates their records.
	claim := r.sql("batch_claim")
	if tx.parts[0].Row != nil {
		claim = r.sql("batch_reclaim")
	}
	b.Queue(claim, tx.claimArguments()...).Exec(func(tag pgconn.CommandTag) error {
		tx.batch.unclaimed = int64(len(tx.parts)) - tag.RowsAffected()
		return nil
	})

	// keys and seqs collect the messages that must not overtake a backlog, see [Item.checksBacklog].
	var unordered []*part
	var keys, seqs []int64
	for i := range tx.parts {
		p := &tx.parts[i]
		r.queueChecks(b, p.Item, &p.checks)
		r.queueLeaseCheck(b, p)
		if p.FollowsBacklog {
			keys = append(keys, stored.KeyHash(p.Message.Key).Int64)
			if p.Row != nil {
				seqs = append(seqs, p.Row.Seq)
			}
		}
		switch {
		case p.Row == nil: // the message is not stored, so it has no row to remove
		case p.Ordered: // the row keeps its key's place until the handlers have run
			// A handler's settings, such as SET LOCAL ROLE, can make the removal fail. After such a failure,
			// swapsSettings is set. afterHandler then removes the rows one by one, under the pool's settings.
			p.leavesWithBatch = !r.swapsSettings.Load()
		default:
			unordered = append(unordered, p)
		}
	}
	if len(keys) > 0 {
		r.rows.QueueAnyInBacklog(b, keys, seqs, &tx.batch.meetsBacklog)
	}
	r.queueRemoval(b, unordered)
}

// queueRemoval removes the rows of some parts in one statement. If one is missing, no part counts as removed.
func (r *Runner) queueRemoval(b *pgx.Batch, parts []*part) {
	if len(parts) == 0 {
		return
	}
	rows := make([]*stored.Row, len(parts))
	for i, p := range parts {
		rows[i] = p.Row
	}
	r.rows.QueueRemoveAllTaken(b, rows, func() {
		for _, p := range parts {
			p.removed = true
		}
	})
}

// leaveTogether removes the ordered rows of a batch and readies their successors, in one round trip.
func (tx *transaction) leaveTogether(ctx context.Context) result.Result {
	var parts []*part
	var keys []pgtype.Int8
	for i := range tx.parts {
		if p := &tx.parts[i]; p.leavesWithBatch {
			parts, keys = append(parts, p), append(keys, p.Row.Key)
		}
	}
	if len(parts) == 0 {
		return result.Result{}
	}
	r, b := tx.runner, &pgx.Batch{}
	r.rows.QueueLockAll(b, keys)
	r.queueRemoval(b, parts)
	stored.QueueWithIndexes(b, func() { // keeps the planner from scanning the whole inbox for these statements
		for _, p := range parts {
			r.rows.QueueReadyNext(b, p.Row.Key, &p.readied)
		}
	})
	tx.limit(r.cfg.StatementTimeout)
	defer tx.limit(0) // removes the socket's deadline
	if err := tx.SendBatch(context.WithoutCancel(ctx), b).Close(); err != nil || !parts[0].removed {
		return result.Result{Kind: result.Undone, Err: err}
	}
	for _, p := range parts {
		p.reach(&p.ctx, Leaving) // reports the event Leaving to the observer
	}
	return result.Result{}
}

// findBatchDuplicates finds out which messages are duplicates, because the batch's claim tells only
// how many there are. It reads the records of other transactions, and gives each to its part. If the
// numbers differ, for example after a purge in between, a handler could run without a claim. So the
// batch is then undone.
func (tx *transaction) findBatchDuplicates(ctx context.Context) result.Result {
	if tx.batch.unclaimed == 0 {
		return result.Result{}
	}
	if tx.parts[0].Row != nil { // a stored duplicate still has its inbox row, which only a run alone cleans up
		return result.Result{Kind: result.Undone}
	}
	ids := make([]pgtype.UUID, len(tx.parts))
	for i := range tx.parts {
		ids[i] = pgtype.UUID{Bytes: tx.parts[i].ID, Valid: true}
	}
	var i int
	var outcome int16
	seen := dedup.Seen{Found: true}
	rows, _ := tx.Query(ctx, tx.runner.sql("batch_records"), tx.runner.consumer, ids) // ForEachRow returns the error
	found, err := pgx.ForEachRow(rows, []any{&i, &outcome, &seen.Fingerprint, &seen.Variant}, func() error {
		seen.Outcome = handler.Outcome(outcome)
		tx.parts[i].record = seen
		return nil
	})
	if err != nil || found.RowsAffected() != tx.batch.unclaimed {
		return result.Result{Kind: result.Undone, Err: err}
	}
	return result.Result{}
}

// claimArguments lists the messages in the order of their ids, so that claims cannot deadlock.
func (tx *transaction) claimArguments() []any {
	n := len(tx.parts)
	items := make([]*Item, n)
	for i := range tx.parts {
		items[i] = tx.parts[i].Item
	}
	slices.SortFunc(items, func(a, b *Item) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	ids, fingerprints := make(pgtype.FlatArray[pgtype.UUID], n), make(pgtype.FlatArray[pgtype.Int8], n)
	var texts, variants []pgtype.Text // usually empty; unnest fills them with NULL
	for i, it := range items {
		ids[i], fingerprints[i] = pgtype.UUID{Bytes: it.ID, Valid: true}, it.Fingerprint
		if it.Text.Valid || it.Variant.Valid {
			if texts == nil {
				texts, variants = make([]pgtype.Text, n), make([]pgtype.Text, n)
			}
			texts[i], variants[i] = it.Text, it.Variant
		}
	}
	return []any{tx.runner.consumer, ids, fingerprints, texts, variants}
}

// batchContext ends with the batch, and has the values and the deadline of one item.
type batchContext struct {
	context.Context //nolint:containedctx // this type is a context

	// own is the item's context, [Item.Context].
	own context.Context //nolint:containedctx // this type is a context

	// deadline is the end of HandlerTimeout.
	deadline time.Time
}

// Deadline returns the deadline that the handler would have outside a batch, although the batch may be
// cancelled earlier.
func (c *batchContext) Deadline() (time.Time, bool) {
	if own, ok := c.own.Deadline(); ok && own.Before(c.deadline) {
		return own, true
	}
	return c.deadline, true
}

// Value asks the batch first, because package context finds the cause of a cancellation that way.
func (c *batchContext) Value(key any) any {
	if value := c.Context.Value(key); value != nil {
		return value
	}
	return c.own.Value(key)
}

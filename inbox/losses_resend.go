package inbox

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/pace"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/witness"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// This file reports the lost commits of sources that cannot go back. Their messages must be
// sent again, so pausing the source would gain nothing. Kafka's losses are in losses_kafka.go.

const (
	// lookEvery is the time between two looks at the database.
	lookEvery = time.Second

	// lastLookTimeout is short, because an unavailable database must not block a shutdown.
	lastLookTimeout = 3 * time.Second
)

// errRecord marks a look that has found a loss, but could not write its row.
var errRecord = errors.New("record a span")

// lossWatch finds the spans of time that must be sent again, and reports them until an operator
// closes them. It looks by the clock, so a pause or a full worker does not stop it. It also looks
// when a message meets another server, and at shutdown. It is safe for concurrent use.
type lossWatch struct {
	in        *Inbox
	witnesses *witness.Book
	logged    pace.Throttle

	// againAt is when a message must look again, because a span is open or the last look has
	// failed. Otherwise it is nil. A process without Run or Work has no other clock.
	againAt atomic.Pointer[time.Time]

	// looking has capacity 1. It guards the fields below.
	looking chan struct{}
	open    []lostcommits.Loss
	blind   blindSpot
}

func newLossWatch(in *Inbox) *lossWatch {
	return &lossWatch{in: in, witnesses: witness.NewBook(in.cfg.Schema, in.consumer), looking: make(chan struct{}, 1)}
}

// watchForLosses follows each action of the policy. It runs before the acknowledgement, so a new server
// is searched with its first message.
func (t *task) watchForLosses(ctx context.Context, res result.Result, a policy.Action) {
	// The caller of StoreTx may still roll back, and may hold the whole pool.
	if a.Kind != policy.Acknowledge || t.CallersTx != nil {
		return
	}
	if res.Kind == result.Committed { // after a commit in doubt, the record may be another copy's
		t.witness(a.Outcome, t.span.began, res.Server)
	}
	t.in.lossWatch.meet(ctx, res.Server)
}

// witness remembers an acknowledged message, if its record can reveal a loss.
// Its transaction began after began, and server has answered it.
func (t *task) witness(outcome handler.Outcome, began time.Time, server durable.Server) {
	// After a loss, a Kafka source reads its messages again, and a row is back in the inbox.
	comesAgain := t.Row != nil || !t.OnlyOn.Started.IsZero()

	// The record of a duplicate or a mismatch may be old enough for the next purge.
	// StoreAll gives a mismatch the outcome 0.
	hasNewRecord := outcome != 0 && outcome != handler.Duplicate && outcome != handler.Mismatch
	if comesAgain || !hasNewRecord {
		return
	}
	sent := began
	for _, at := range [...]time.Time{t.Message.OccurredAt, t.Message.Origin.Time} {
		if producers.PlausibleTime(at) && at.Before(sent) {
			sent = at
		}
	}
	t.in.lossWatch.witnesses.Add(witness.Witness{ID: t.ID, Server: server, Began: began, Sent: sent})
}

// run looks until ctx ends, and once more when drained is closed.
func (w *lossWatch) run(ctx context.Context, drained <-chan struct{}) {
	w.looking <- struct{}{}
	w.blind.clear() // an alarm of an earlier run has ended with it
	<-w.looking
	for pace.Sleep(lookEvery, ctx.Done()) {
		w.warn(ctx, w.look(ctx))
	}
	<-drained
	w.lastLook(context.WithoutCancel(ctx))
}

// meet looks if a message has met a server that was not searched for the witnesses. Otherwise it
// costs no round trip. The caller must hold no connection of the pool.
func (w *lossWatch) meet(ctx context.Context, server durable.Server) {
	if server.Started.IsZero() { // no server has answered
		return
	}
	again := w.againAt.Load()
	isDue := w.witnesses.IsNew(server) || again != nil && time.Now().After(*again)
	if !isDue {
		return
	}
	select {
	case w.looking <- struct{}{}:
		defer func() { <-w.looking }()
		recording := context.WithoutCancel(ctx) // a webhook's short deadline must not drop the row
		err := errors.Join(w.search(ctx), w.record(recording))
		w.conclude(ctx, err)
		w.warn(ctx, err)
	default: // no message waits for another's look
	}
}

// lastLook is the look of a process whose witnesses are about to be forgotten. It tries once for
// each connection of the pool, because after a restore all of them may be broken.
func (w *lossWatch) lastLook(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, min(lastLookTimeout, w.in.cfg.StatementTimeout))
	defer cancel()
	err := w.look(ctx)
	for tries := w.in.pool.Stat().TotalConns() + 1; err != nil && ctx.Err() == nil && tries > 0; tries-- {
		err = w.look(ctx)
	}
	if err != nil {
		w.in.log().WarnContext(ctx, "last check for lost commits failed: a loss may go unnoticed", slog.Any("error", err))
	}
}

// look waits for a look in progress, and then makes its own.
func (w *lossWatch) look(ctx context.Context) error {
	select {
	case w.looking <- struct{}{}:
		defer func() { <-w.looking }()
	case <-ctx.Done():
		return ctx.Err()
	}
	err := errors.Join(w.search(ctx), w.record(ctx))
	w.conclude(ctx, err)
	return err
}

// conclude notes the result of a look.
func (w *lossWatch) conclude(ctx context.Context, err error) {
	if err == nil || ctx.Err() == nil {
		w.blind.set(w.in, "", err)
	}
	var again *time.Time
	if err != nil || len(w.open) > 0 {
		again = new(time.Now().Add(2 * lookEvery)) // run comes first, if there is one
	}
	w.againAt.Store(again)
}

func (w *lossWatch) warn(ctx context.Context, err error) {
	switch {
	case err == nil || ctx.Err() != nil:
	case w.in.intake.monitor.DatabaseIsDown() || !w.logged.Due(): // an outage has its own log line
	case errors.Is(err, errRecord):
		w.in.log().WarnContext(ctx, "lost commits are not recorded: retrying", slog.Any("error", err))
	default:
		w.in.log().WarnContext(ctx, "check for lost commits failed: retrying", slog.Any("error", err))
	}
}

// search looks for the witnesses if the server has changed. It reports a loss at once, because
// the database may refuse its row.
func (w *lossWatch) search(ctx context.Context) error {
	if w.witnesses.IsEmpty() {
		return nil
	}
	in := w.in
	ctx, cancel := context.WithTimeout(ctx, in.cfg.StatementTimeout)
	defer cancel()
	var server durable.Server
	b := &pgx.Batch{}
	in.rows.QueueServer(b, &server)
	if err := in.watched.SendBatch(ctx, b).Close(); err != nil || !w.witnesses.IsNew(server) {
		return err
	}
	since, lost, err := w.witnesses.Check(ctx, in.watched)
	if !lost {
		return err
	}
	// Other processes may have acknowledged later than this one, so the span ends now.
	// Commands print whole seconds.
	l := lostcommits.Loss{
		ID: pgtype.UUID{Bytes: uuid.New(), Valid: true}, Consumer: in.consumer,
		Since: since.Truncate(time.Second), Until: time.Now().Truncate(time.Second).Add(time.Second),
	}
	in.log().ErrorContext(ctx, "the database has lost commits of acknowledged messages: have this span sent again",
		slog.Time("since", l.Since), slog.Time("until", l.Until))
	w.open = append(w.open, l)
	in.losses.set(nil, slices.Clone(w.open))
	return nil
}

// record writes the open spans to the database, and forgets those that an operator has closed.
// It writes them each time, because a second restore may have removed them.
func (w *lossWatch) record(ctx context.Context) error {
	if len(w.open) == 0 {
		return nil
	}
	in := w.in
	ctx, cancel := context.WithTimeout(ctx, in.cfg.StatementTimeout)
	defer cancel()
	store := lostcommits.NewStore(in.cfg.Schema)
	for _, l := range w.open {
		if err := store.Note(ctx, in.pool, l); err != nil {
			return fmt.Errorf("%w: %w", errRecord, err)
		}
	}
	recorded, err := store.List(ctx, in.pool, lostcommits.Filter{Consumer: in.consumer, Closed: true})
	if err != nil {
		return err
	}
	closed := slices.DeleteFunc(recorded, lostcommits.Loss.IsOpen) // a missing row is no decision
	w.open = lacking(w.open, closed)
	in.losses.set(nil, slices.Clone(w.open))
	return nil
}

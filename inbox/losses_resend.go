package inbox

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/witness"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// This file reports the lost commits of sources that cannot go back. Their messages must be
// sent again, so pausing the source would gain nothing. Kafka's losses are in losses_kafka.go.

// syncSpansEvery is how often a process with an open span asks whether an operator has closed it.
const syncSpansEvery = 2 * time.Second

// resends is the state of the search for spans of time that must be sent again.
type resends struct {
	witnesses *witness.Book

	// hasOpen reports that open is not empty. Messages read it without the lock.
	hasOpen atomic.Bool

	// searching guards the fields below. It is only tried, so no message waits for another's search.
	searching sync.Mutex
	open      []lostcommits.Loss
	nextSync  time.Time
	logged    throttle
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
	t.in.noticeLosses(ctx, res.Server)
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
	t.in.resends.witnesses.Add(witness.Witness{ID: t.ID, Server: server, Began: began, Sent: sent})
}

// noticeLosses looks for the witnesses if server has not been searched for them. Otherwise it
// costs no round trip. The caller must hold no connection of the pool.
func (in *Inbox) noticeLosses(ctx context.Context, server durable.Server) {
	if server.Started.IsZero() { // no server has answered
		return
	}
	r := &in.resends
	isNew := r.witnesses.IsNew(server)
	if !isNew && !r.hasOpen.Load() || !r.searching.TryLock() {
		return
	}
	defer r.searching.Unlock()
	if isNew {
		in.searchWitnesses(ctx)
	}
	if len(r.open) > 0 && time.Now().After(r.nextSync) {
		in.syncSpans(ctx)
	}
	r.hasOpen.Store(len(r.open) > 0)
}

// searchWitnesses reports a loss at once, because the database may refuse its row.
func (in *Inbox) searchWitnesses(ctx context.Context) {
	r := &in.resends
	timed, cancel := context.WithTimeout(ctx, in.cfg.StatementTimeout)
	defer cancel()
	since, lost, err := r.witnesses.Check(timed, in.watched)
	if err != nil && ctx.Err() == nil && r.logged.due() {
		in.log().WarnContext(ctx, "check for lost commits failed: retrying", slog.Any("error", err))
	}
	if !lost {
		return
	}
	// Other processes may have acknowledged later than this one, so the span ends now.
	// Commands print whole seconds.
	l := lostcommits.Loss{
		ID: pgtype.UUID{Bytes: uuid.New(), Valid: true}, Consumer: in.consumer,
		Since: since.Truncate(time.Second), Until: time.Now().Truncate(time.Second).Add(time.Second),
	}
	in.log().ErrorContext(ctx, "the database has lost commits of acknowledged messages: have this span sent again",
		slog.Time("since", l.Since), slog.Time("until", l.Until))
	r.open, r.nextSync = append(r.open, l), time.Time{}
	in.losses.set(nil, slices.Clone(r.open))
}

// syncSpans writes the open spans to the database, and forgets those that an operator has closed.
func (in *Inbox) syncSpans(ctx context.Context) {
	r := &in.resends
	r.nextSync = time.Now().Add(syncSpansEvery)
	recorded, err := in.recordSpans(context.WithoutCancel(ctx), r.open) // a webhook's short deadline must not drop the row
	if err != nil {
		if r.logged.due() {
			in.log().WarnContext(ctx, "lost commits are not recorded: retrying", slog.Any("error", err))
		}
		return
	}
	closed := lacking(r.open, recorded)
	r.open = lacking(r.open, closed)
	in.losses.set(nil, slices.Clone(r.open))
}

// recordSpans returns the consumer's open losses. It may be repeated with the same spans.
func (in *Inbox) recordSpans(ctx context.Context, spans []lostcommits.Loss) ([]lostcommits.Loss, error) {
	ctx, cancel := context.WithTimeout(ctx, in.cfg.StatementTimeout)
	defer cancel()
	store := lostcommits.NewStore(in.cfg.Schema)
	for _, l := range spans {
		if err := store.Note(ctx, in.pool, l); err != nil {
			return nil, err
		}
	}
	return store.List(ctx, in.pool, lostcommits.Filter{Consumer: in.consumer})
}

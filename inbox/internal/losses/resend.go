package losses

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/inbox/internal/sampling"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// This file reports the lost commits of sources that cannot read acknowledged messages again, such as
// RabbitMQ and webhooks. The sender must repeat those messages, so pausing the source would gain nothing.
// A [Tracker] finds Kafka's losses.
//
// A sample is an acknowledged message that this process remembers. If a new database server lacks its record,
// commits were lost: package sampling has the details. A span is the period whose messages must then be sent
// again. It stays open until an operator closes it.

const (
	// checkEvery is the time between two checks of the database.
	checkEvery = time.Second

	// lastCheckTimeout is short, because an unavailable database must not block a shutdown.
	lastCheckTimeout = 3 * time.Second
)

// errRecord marks a check that has found a loss, but could not write its row.
var errRecord = errors.New("record the time range of a loss")

// Remember keeps an acknowledged message whose record can reveal a loss.
func (w *Watch) Remember(of sampling.Sample) { w.samples.Add(of) }

// Run checks until ctx ends, and once more when drained is closed.
func (w *Watch) Run(ctx context.Context, drained <-chan struct{}) {
	// The channel checking is a lock. A send takes it, and a receive releases it.
	w.checking <- struct{}{}
	w.alarm.clear() // an alarm of an earlier run has ended with it
	<-w.checking
	for pace.Sleep(checkEvery, ctx.Done()) {
		w.warn(ctx, w.check(ctx))
	}
	<-drained
	w.LastCheck(context.WithoutCancel(ctx))
}

// Meet tells the watch which database server has answered for a message. It runs a check if the watch has
// not yet looked for its samples there, or if againAt has passed. Otherwise it costs no round trip. The
// caller must hold no connection of the pool.
func (w *Watch) Meet(ctx context.Context, server durable.Server) {
	if server.Started.IsZero() { // no server has answered
		return
	}
	again := w.againAt.Load()
	isDue := w.samples.IsNew(server) || again != nil && time.Now().After(*again)
	if !isDue {
		return
	}
	select {
	case w.checking <- struct{}{}:
		defer func() { <-w.checking }()
		recording := context.WithoutCancel(ctx) // a webhook's short deadline must not drop the row
		err := errors.Join(w.search(ctx), w.record(recording))
		w.conclude(ctx, err)
		w.warn(ctx, err)
	default: // another check is in progress, and the message must not wait for it
	}
}

// LastCheck is the check of a process whose samples are about to be forgotten. It tries once for
// each connection of the pool, because after a restore all of them may be broken.
func (w *Watch) LastCheck(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, min(lastCheckTimeout, w.cfg.Timeout))
	defer cancel()
	err := w.check(ctx)
	for tries := w.cfg.Pool.Stat().TotalConns() + 1; err != nil && ctx.Err() == nil && tries > 0; tries-- {
		err = w.check(ctx)
	}
	if err != nil {
		w.cfg.Logger.WarnContext(ctx, "final check for lost database commits failed: a loss may go undetected", slog.Any("error", err))
	}
}

// check waits for a check in progress, and then makes its own.
func (w *Watch) check(ctx context.Context) error {
	select {
	case w.checking <- struct{}{}:
		defer func() { <-w.checking }()
	case <-ctx.Done():
		return ctx.Err()
	}
	err := errors.Join(w.search(ctx), w.record(ctx))
	w.conclude(ctx, err)
	return err
}

// conclude takes the result of a check. A failure raises the alarm that a loss could go unnoticed, and a success
// ends that alarm. A check that failed after ctx had ended does neither. conclude also sets the time at which
// [Watch.Meet] checks again.
func (w *Watch) conclude(ctx context.Context, err error) {
	if err == nil || ctx.Err() == nil {
		w.alarm.set(&w.cfg, "", err)
	}
	var again *time.Time
	if err != nil || len(w.open) > 0 {
		again = new(time.Now().Add(2 * checkEvery)) // if Run is active, its next check comes first
	}
	w.againAt.Store(again)
}

func (w *Watch) warn(ctx context.Context, err error) {
	switch {
	case err == nil || ctx.Err() != nil:
	case w.cfg.Monitor.DatabaseIsDown() || !w.logged.Due(): // an outage has its own log line
	case errors.Is(err, errRecord):
		w.cfg.Logger.WarnContext(ctx, "lost database commits were detected, but the loss could not be recorded: retrying", slog.Any("error", err))
	default:
		w.cfg.Logger.WarnContext(ctx, "check for lost database commits failed: retrying", slog.Any("error", err))
	}
}

// search looks for the samples if the server has changed. It reports a loss at once, because
// the database may refuse its row.
func (w *Watch) search(ctx context.Context) error {
	if w.samples.IsEmpty() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, w.cfg.Timeout)
	defer cancel()
	var server durable.Server
	b := &pgx.Batch{}
	w.cfg.Rows.QueueServer(b, &server)
	if err := w.cfg.Pool.SendBatch(ctx, b).Close(); err != nil || !w.samples.IsNew(server) {
		return err
	}
	since, lost, err := w.samples.Check(ctx, w.cfg.Pool)
	if !lost {
		return err
	}
	// Other processes may have acknowledged later than this one, so the span ends now.
	// It is widened to whole seconds, because the operator's commands print no fractions.
	l := lostcommits.Loss{
		ID: pgtype.UUID{Bytes: uuid.New(), Valid: true}, Consumer: w.cfg.Consumer,
		Since: since.Truncate(time.Second), Until: time.Now().Truncate(time.Second).Add(time.Second),
	}
	w.cfg.Logger.ErrorContext(ctx, "the database has lost commits of acknowledged messages: resend the messages from this time range",
		slog.Time("since", l.Since), slog.Time("until", l.Until))
	w.open = append(w.open, l)
	w.known.set(nil, slices.Clone(w.open)) // nil: these losses belong to the watch, and to no Kafka source
	return nil
}

// record writes the open spans to the database, and forgets those that an operator has closed.
// It writes them each time, because a second restore may have removed them.
func (w *Watch) record(ctx context.Context) error {
	if len(w.open) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, w.cfg.Timeout)
	defer cancel()
	store := lostcommits.NewStore(w.cfg.Schema)
	for _, l := range w.open {
		if err := store.Note(ctx, w.cfg.Pool.Pool, l); err != nil {
			return fmt.Errorf("%w: %w", errRecord, err)
		}
	}
	recorded, err := store.List(ctx, w.cfg.Pool.Pool, lostcommits.Filter{Consumer: w.cfg.Consumer, Closed: true})
	if err != nil {
		return err
	}
	// Only a closed row ends a span. A missing row does not prove that an operator has decided.
	closed := slices.DeleteFunc(recorded, lostcommits.Loss.IsOpen)
	w.open = lacking(w.open, closed)
	w.known.set(nil, slices.Clone(w.open))
	return nil
}

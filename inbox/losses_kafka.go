package inbox

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

var _ lostcommits.Sink = (*run)(nil)

// errLostCommits is the cause of the interruption that waits for a decision on a loss.
var errLostCommits = errors.New("the database has lost commits")

// tracker keeps the offsets of a Kafka source in the database, and reports the losses of
// its group. The source itself stops delivering.
type tracker struct {
	*lostcommits.Offsets
	run *run

	// open holds the losses of the last Sync.
	open []lostcommits.Loss

	// endInterruption is nil unless a loss waits for a decision.
	endInterruption func(recovered bool)
}

// Track implements [lostcommits.Sink]. Shadow mode keeps no offsets, because it would run every
// message that is read again.
func (r *run) Track(group lostcommits.Group) lostcommits.Tracker {
	in := r.in
	if in.cfg.Shadow {
		return nil
	}
	offsets := &lostcommits.Offsets{Pool: in.watched, Store: lostcommits.NewStore(in.cfg.Schema), Consumer: in.consumer, Group: group, Timeout: in.cfg.StatementTimeout}
	return &tracker{Offsets: offsets, run: r}
}

// Deliver implements [lostcommits.Tracker].
func (k *tracker) Deliver(ctx context.Context, d *handler.Delivery, server durable.Server) error {
	return k.run.deliver(ctx, d, server)
}

// Sync implements [lostcommits.Tracker].
func (k *tracker) Sync(ctx context.Context, partitions []lostcommits.Progress) ([]lostcommits.Verdict, error) {
	verdicts, open, err := k.Offsets.Sync(ctx, partitions)
	if err != nil {
		return nil, k.run.in.explainPooler(err)
	}
	k.logChanges(ctx, open)
	k.open = open
	k.run.in.losses.set(k, open)
	k.reportInterruption(ctx)
	return verdicts, nil
}

// Close implements [lostcommits.Tracker].
func (k *tracker) Close() {
	k.run.in.losses.set(k, nil)
	k.resume(false)
}

// logChanges logs the losses that have opened or closed since the last Sync.
func (k *tracker) logChanges(ctx context.Context, open []lostcommits.Loss) {
	for _, l := range lacking(open, k.open) {
		k.logOf(l).ErrorContext(ctx, "the database has lost commits of acknowledged messages")
	}
	for _, l := range lacking(k.open, open) {
		k.logOf(l).InfoContext(ctx, "lost commits are read again or accepted")
	}
}

// lacking returns the losses that are not among others.
func lacking(losses, others []lostcommits.Loss) []lostcommits.Loss {
	return slices.DeleteFunc(slices.Clone(losses), func(l lostcommits.Loss) bool {
		return slices.ContainsFunc(others, func(other lostcommits.Loss) bool { return other.ID == l.ID })
	})
}

func (k *tracker) logOf(l lostcommits.Loss) *slog.Logger {
	return k.run.in.log().With(slog.String("group", l.Source), slog.String("topic", l.Gap.Topic), slog.Int("partition", int(l.Gap.Number)),
		slog.Int64("from_offset", l.Gap.From), slog.Int64("to_offset", l.Gap.To), slog.Time("since", l.Since))
}

// reportInterruption begins or ends the interruption, to match the open losses.
func (k *tracker) reportInterruption(ctx context.Context) {
	in, group := k.run.in, slog.String("group", k.Group.Name)
	switch i := slices.IndexFunc(k.open, lostcommits.Loss.Pauses); {
	case i >= 0 && k.endInterruption == nil:
		in.log().ErrorContext(ctx, "lost commits: intake paused; run semel recover", group)
		cause := fmt.Errorf("%w since %s", errLostCommits, k.open[i].Since.UTC().Format(time.RFC3339))
		endRecord := in.activity.Pause(activity.LostCommits, "", cause)
		ended := in.reportInterruption(context.WithoutCancel(ctx), cause, nil)
		k.endInterruption = func(recovered bool) {
			endRecord()
			ended(recovered)
		}
	case i < 0 && k.endInterruption != nil:
		in.log().InfoContext(ctx, "lost commits are decided: intake resumed", group)
		k.resume(true)
	}
}

func (k *tracker) resume(recovered bool) {
	if k.endInterruption != nil {
		k.endInterruption(recovered)
		k.endInterruption = nil
	}
}

// hasOpenGap reports whether a Kafka source of the consumer may still go back. A purge must
// wait for it, because the messages of the gap would otherwise become too old.
func (in *Inbox) hasOpenGap(ctx context.Context) (bool, error) {
	open, err := lostcommits.NewStore(in.cfg.Schema).List(ctx, in.pool, lostcommits.Filter{Consumer: in.consumer})
	if sqlstate.Is(err, sqlstate.Forbidden) {
		return false, nil
	}
	return slices.ContainsFunc(open, func(l lostcommits.Loss) bool { return l.Gap != nil }), err
}

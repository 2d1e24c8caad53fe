package inbox

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/tables/buckets"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

var (
	_ lostcommits.Sink = (*run)(nil)
	_ buckets.Sink     = (*run)(nil)
)

// errUnproven is the cause of the alarm for a checkpoint without a row.
var errUnproven = errors.New("its marks are of another database, and partition_offsets was not copied: " +
	"check that no effect is missing, then restart the consumer")

// tracker keeps the offsets of a Kafka source in the database, and reports the losses of
// its group. The source itself stops delivering.
type tracker struct {
	*lostcommits.Offsets
	run *run

	// hasWatched is set after the first successful Sync. A missing privilege is then a
	// failure like any other, because it may be the sign of a restore.
	hasWatched bool

	warnedOfPrivilege sync.Once

	// Each of these is an alarm: Sync fails, Kafka keeps no checkpoints, or one had no row.
	unsynced, unmarked, unproven blindSpot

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

// AdmitBuckets implements [buckets.Sink]. An outage does not keep the source from starting,
// because [tracker.Sync] repeats the check before the first delivery. Shadow mode has no Sync.
func (r *run) AdmitBuckets(ctx context.Context, configured buckets.Range) error {
	err := r.in.admitBuckets(ctx, configured)
	if errors.Is(err, ErrOutage) && !r.in.cfg.Shadow {
		return nil
	}
	return unlessEnded(ctx, err)
}

// serverKey names its run, because a wrapper may also pass a delivery to the inbox of another database.
type serverKey struct{ run *run }

// Bind implements [lostcommits.Tracker].
func (k *tracker) Bind(ctx context.Context, server durable.Server) context.Context {
	return context.WithValue(ctx, serverKey{k.run}, server)
}

// checkedServer returns the only server on which a delivery may take effect, or zero for any.
// It warns at the first Kafka record that [tracker.Bind] has not seen.
func (r *run) checkedServer(ctx context.Context, msg *handler.Message) durable.Server {
	server, isBound := ctx.Value(serverKey{r}).(durable.Server)
	if !isBound && msg.Origin.Transport == "kafka" && !r.in.cfg.Shadow {
		r.warnedOfUntracked.Do(func() {
			r.in.log().WarnContext(ctx, "Kafka records arrive without the checks of their offsets and buckets",
				slog.String("todo", "use kafka.Source, and let its wrappers pass on the contexts of Run and Deliver"))
		})
	}
	return server
}

// Sync implements [lostcommits.Tracker].
func (k *tracker) Sync(ctx context.Context, partitions []lostcommits.Progress) ([]lostcommits.Verdict, error) {
	verdicts, open, err := k.Offsets.Sync(ctx, partitions)
	err = k.run.in.startup.Explain(err)
	k.unsynced.set(k.run.in, "Kafka group "+k.Group.Name, err)
	if errors.Is(err, lostcommits.ErrNoPrivilege) && !k.hasWatched {
		return k.passUnwatched(ctx, partitions, err), nil
	}
	if err != nil {
		return nil, err
	}
	k.hasWatched = true
	for i, v := range verdicts {
		if v.Unproven {
			k.reportUnproven(ctx, partitions[i])
		}
	}
	k.logChanges(ctx, open)
	k.open = open
	k.run.in.losses.set(k, open)
	k.reportInterruption(ctx)
	return verdicts, nil
}

// passUnwatched keeps a consumer running whose role has only the grants of an earlier release.
func (k *tracker) passUnwatched(ctx context.Context, partitions []lostcommits.Progress, cause error) []lostcommits.Verdict {
	k.warnedOfPrivilege.Do(func() {
		k.run.in.log().WarnContext(ctx, "lost commits will go unnoticed: the database role lacks a privilege",
			slog.String("group", k.Group.Name), slog.String("todo", "apply the output of semel migrate grants"), slog.Any("error", cause))
	})
	verdicts := make([]lostcommits.Verdict, len(partitions))
	for i, p := range partitions {
		verdicts[i].Step, verdicts[i].Offset = lostcommits.Unwatched, p.Offset
	}
	return verdicts
}

// reportUnproven raises an alarm for the rest of the run, because no later look can decide the case.
func (k *tracker) reportUnproven(ctx context.Context, p lostcommits.Progress) {
	in := k.run.in
	in.log().WarnContext(ctx, "the group has marks of another database: earlier effects may be missing", slog.String("group", k.Group.Name),
		slog.String("topic", p.Topic), slog.Int("partition", int(p.Number)), slog.Int64("to_offset", p.Foreign))
	k.unproven.raise(in, "earlier offsets of Kafka group "+k.Group.Name, errUnproven)
}

// ReportCheckpoints implements [lostcommits.Tracker].
func (k *tracker) ReportCheckpoints(failure error) {
	k.unmarked.set(k.run.in, "marks of Kafka group "+k.Group.Name, failure)
}

// Close implements [lostcommits.Tracker].
func (k *tracker) Close() {
	k.run.in.losses.set(k, nil)
	k.resume(false)
	k.unsynced.clear()
	k.unmarked.clear()
	k.unproven.clear()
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
	switch i := slices.IndexFunc(k.open, lostcommits.Loss.Pauses); {
	case i >= 0 && k.endInterruption == nil:
		k.endInterruption = k.run.in.intake.reportLoss(ctx, k.Group.Name, k.open[i].Since)
	case i < 0 && k.endInterruption != nil:
		k.resume(true)
	}
}

func (k *tracker) resume(recovered bool) {
	if k.endInterruption != nil {
		k.endInterruption(recovered)
		k.endInterruption = nil
	}
}

package losses

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"

	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// A checkpoint, or mark, is the copy in Kafka of an offset that the database has. errUnproven is the cause of
// the alarm for a checkpoint that was written for another database, if this one has no row for the partition
// in partition_offsets. The tracker then cannot tell whether the effects of the earlier records are here.
var errUnproven = errors.New("its checkpoints were written for a different database, and partition_offsets was not copied: " +
	"check that no writes are missing, then restart the consumer")

// Tracker keeps the offsets of a Kafka source in the database, and reports the losses of
// its group. The source itself stops delivering.
type Tracker struct {
	*lostcommits.Offsets
	cfg   *Config
	known *knownLosses

	// hasWatched is set after the first successful Sync. Until then, a missing privilege only turns the check
	// off. Afterwards it is a failure like any other, because it may be the sign of a restore.
	hasWatched bool

	warnedOfPrivilege sync.Once

	// These alarms are raised when Sync fails (unsynced), when Kafka keeps no checkpoints (unmarked), and when a
	// checkpoint has no row in the database (unproven).
	unsynced, unmarked, unproven unwatchedAlarm

	// open holds the losses of the last Sync.
	open []lostcommits.Loss

	// endInterruption is the result of [Config.ReportPause]. It is nil unless a loss waits for a decision.
	endInterruption func(recovered bool)
}

// Track returns the tracker for one run of a Kafka source.
func (w *Watch) Track(group lostcommits.Group) *Tracker {
	cfg := &w.cfg
	offsets := &lostcommits.Offsets{Pool: cfg.Pool, Store: lostcommits.NewStore(cfg.Schema), Consumer: cfg.Consumer, Group: group, Timeout: cfg.Timeout}
	return &Tracker{Offsets: offsets, cfg: cfg, known: &w.known}
}

// Sync implements [lostcommits.Tracker].
func (k *Tracker) Sync(ctx context.Context, partitions []lostcommits.Progress) ([]lostcommits.Verdict, error) {
	verdicts, open, err := k.Offsets.Sync(ctx, partitions)
	err = k.cfg.Explain(err)
	k.unsynced.set(k.cfg, "Kafka group "+k.Group.Name, err)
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
	k.known.set(k, open)
	k.reportInterruption(ctx)
	return verdicts, nil
}

// passUnwatched lets a consumer run without the check for lost commits, if its role lacks the grants
// for that check. The concern unwatched tells an operator, and a new grant needs no restart.
func (k *Tracker) passUnwatched(ctx context.Context, partitions []lostcommits.Progress, cause error) []lostcommits.Verdict {
	k.warnedOfPrivilege.Do(func() {
		k.cfg.Logger.WarnContext(ctx, "cannot detect lost database commits: the database role lacks a privilege",
			slog.String("group", k.Group.Name), slog.String("todo", "apply the output of semel migrate grants"), slog.Any("error", cause))
	})
	verdicts := make([]lostcommits.Verdict, len(partitions))
	for i, p := range partitions {
		verdicts[i].Step, verdicts[i].Offset = lostcommits.Unwatched, p.Offset
	}
	return verdicts
}

// reportUnproven raises an alarm for the rest of the run, because no later check can decide the case.
func (k *Tracker) reportUnproven(ctx context.Context, p lostcommits.Progress) {
	k.cfg.Logger.WarnContext(ctx, "consumer group was used with a different database: the writes of earlier records may be missing from this one", slog.String("group", k.Group.Name),
		slog.String("topic", p.Topic), slog.Int("partition", int(p.Number)), slog.Int64("to_offset", p.Foreign))
	k.unproven.raise(k.cfg, "earlier offsets of Kafka group "+k.Group.Name, errUnproven)
}

// ReportCheckpoints implements [lostcommits.Tracker].
func (k *Tracker) ReportCheckpoints(failure error) {
	k.unmarked.set(k.cfg, "marks of Kafka group "+k.Group.Name, failure)
}

// Close implements [lostcommits.Tracker].
func (k *Tracker) Close() {
	k.known.set(k, nil)
	k.resume(false)
	k.unsynced.clear()
	k.unmarked.clear()
	k.unproven.clear()
}

// logChanges logs the losses that have opened or closed since the last Sync.
func (k *Tracker) logChanges(ctx context.Context, open []lostcommits.Loss) {
	for _, l := range lacking(open, k.open) {
		if l.NewTopicID {
			k.logOf(l).ErrorContext(ctx, "the topic has a new id, and may have been recreated")
		} else {
			k.logOf(l).ErrorContext(ctx, "the database has lost commits of acknowledged messages")
		}
	}
	for _, l := range lacking(k.open, open) {
		k.logOf(l).InfoContext(ctx, "loss closed: its records were reprocessed, or an operator accepted it")
	}
}

// lacking returns the losses that are not among others.
func lacking(losses, others []lostcommits.Loss) []lostcommits.Loss {
	return slices.DeleteFunc(slices.Clone(losses), func(l lostcommits.Loss) bool {
		return slices.ContainsFunc(others, func(other lostcommits.Loss) bool { return other.ID == l.ID })
	})
}

func (k *Tracker) logOf(l lostcommits.Loss) *slog.Logger {
	return k.cfg.Logger.With(slog.String("group", l.Source), slog.String("topic", l.Gap.Topic), slog.Int("partition", int(l.Gap.Number)),
		slog.Int64("from_offset", l.Gap.From), slog.Int64("to_offset", l.Gap.To), slog.Time("since", l.Since))
}

// reportInterruption reports that intake is paused while a loss waits for an operator's decision. It ends
// that report when no loss waits any more.
func (k *Tracker) reportInterruption(ctx context.Context) {
	switch i := slices.IndexFunc(k.open, lostcommits.Loss.Pauses); {
	case i >= 0 && k.endInterruption == nil:
		k.endInterruption = k.cfg.ReportPause(ctx, k.open[i])
	case i < 0 && k.endInterruption != nil:
		k.resume(true)
	}
}

// resume ends the report that intake is paused, if there is one. It does not start intake itself. recovered
// is true if no loss waits for a decision any more, and false if the tracker only closes.
func (k *Tracker) resume(recovered bool) {
	if k.endInterruption != nil {
		k.endInterruption(recovered)
		k.endInterruption = nil
	}
}

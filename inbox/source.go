package inbox

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/tables/buckets"
)

// This file checks that a source fits its consumer, and warns if a user's wrapper hides the source's
// optional methods. When several databases share a topic, each owns a range of buckets, which are sets
// of messages. The source must read the range that its database owns.

// checkSource returns the error for which src would refuse this database. A service calls it before it starts
// any consumer.
func (in *Inbox) checkSource(ctx context.Context, src handler.Source) error {
	if err := in.checkBuckets(ctx, src); err != nil {
		return fmt.Errorf("run consumer %q: %w", in.consumer, err)
	}
	return nil
}

func (in *Inbox) checkBuckets(ctx context.Context, src handler.Source) error {
	facts := control.FactsOf(src)
	if facts.Buckets == nil || facts.Invalid != nil {
		return facts.Invalid
	}
	return in.admitBuckets(ctx, *facts.Buckets)
}

// admitBuckets returns an error unless the database owns the range. The error wraps [ErrOutage] if the
// check itself has failed, for another reason than a missing privilege.
func (in *Inbox) admitBuckets(ctx context.Context, configured buckets.Range) error {
	ctx, cancel := context.WithTimeout(ctx, in.cfg.StatementTimeout)
	defer cancel()
	err := buckets.NewStore(in.cfg.Schema).Admit(ctx, in.watched, in.consumer, configured)
	if err == nil || errors.Is(err, buckets.ErrRefused) || sqlstate.Is(err, sqlstate.Forbidden) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrOutage, err)
}

// awaitBuckets delays the poller until the database has accepted the source's buckets, because a wrong
// database holds the timers of other buckets. It reports false when ctx ends. After a refusal the source
// fails with the same error, which ends ctx.
func (in *Inbox) awaitBuckets(ctx context.Context, src handler.Source) bool {
	for n := 1; in.checkBuckets(ctx, src) != nil; n++ {
		if !pace.Sleep(jitter.Draw(in.cfg.QuickDelay, in.cfg.OutageMaxDelay, n), ctx.Done()) {
			return false
		}
	}
	return true
}

var _ control.ReadersSink = (*run)(nil)

// Readers implements [control.ReadersSink].
func (r *run) Readers(ctx context.Context, group string, topicIDs []string) (readers control.Readers, err error) {
	ctx, cancel := context.WithTimeout(ctx, r.in.cfg.StatementTimeout)
	defer cancel()
	db, sql, id := r.in.watched, r.in.tables.sql, dedup.ConsumerID(r.in.consumer)
	readers.OwnTopics, err = pgscan.All(ctx, db, pgx.RowTo[string], sql("topics_of_group"), id, group)
	hasRead := len(readers.OwnTopics) > 0
	if err == nil && !hasRead && r.in.cfg.Shadow { // shadow mode keeps no offsets, so any record must do
		hasRead, err = pgscan.One(ctx, db, pgx.RowTo[bool], sql("has_records"), id)
	}
	if err == nil && !hasRead {
		readers.IsNewcomer = true
		readers.Others, err = pgscan.All(ctx, db, pgx.RowToStructByPos[control.Reader], sql("readers_of_group"), id, group, topicIDs)
	}
	if err != nil {
		return control.Readers{}, fmt.Errorf("read the stored offsets of the group: %w", err)
	}
	return readers, nil
}

// alarmRefused tells operators that the source has refused its start, until the caller calls end.
func (in *Inbox) alarmRefused(cause error) (end func()) {
	return in.activity.Alarm(activity.SourceRefused, "", cause)
}

// sourceLink lets a source reach its inbox, even through a user's wrapper. It travels in the context of the
// source's Run, as a control.Consumer.
type sourceLink struct {
	// run is embedded for its optional interfaces, which a wrapper of the sink hides.
	*run

	// given is the source that the inbox runs. It may wrap the one that uses the link.
	given handler.Source

	// warned limits warnIfHidden to one warning, because a wrapper may restart its source.
	warned sync.Once
}

// AlarmUnordered tells operators that the source does not keep its order, until the source calls end. For
// example, a second process may read the same RabbitMQ queue. The ordering [BestEffort] promises an order only
// within one process, so it needs no alarm, unless [Config.Serial] is set.
func (l *sourceLink) AlarmUnordered(subject string, cause error) (end func()) {
	if !l.in.isOrdered() && !l.in.cfg.Serial {
		return func() {}
	}
	return l.in.activity.Alarm(activity.Unordered, subject, cause)
}

// CheckWrapper refuses a wrapper that hides the order of src, and warns of what else it hides.
// A source calls it with itself when it starts.
func (l *sourceLink) CheckWrapper(ctx context.Context, src handler.Source) error {
	l.warnIfHidden(ctx, src)
	return l.in.checkHiddenOrder(l.given, src)
}

// warnIfHidden warns if src has optional methods that its wrapper lacks, because the inbox cannot use those.
func (l *sourceLink) warnIfHidden(ctx context.Context, src handler.Source) {
	var off []string
	if hides[handler.Pauser](l.given, src) {
		off = append(off, "the pause during an outage")
	}
	if hides[handler.RecallingPauser](l.given, src) {
		off = append(off, "the use of held messages as half-open probes")
	}
	if hides[handler.BacklogSource](l.given, src) {
		off = append(off, "the alarms for the broker's lag and outages")
	}
	owned, shown := control.FactsOf(src).Buckets, control.FactsOf(l.given).Buckets
	if owned != nil && !buckets.Range(*owned).IsZero() && shown == nil {
		off = append(off, "the check of the buckets before timers run")
	}
	if len(off) > 0 {
		l.warned.Do(func() {
			l.in.log().WarnContext(ctx, "a wrapper hides the source's methods: safety checks are off",
				slog.String("wrapper", fmt.Sprintf("%T", l.given)), slog.String("off", strings.Join(off, "; ")))
		})
	}
}

// hides reports whether src has an ability that its wrapper lacks.
func hides[Ability any](wrapper, src handler.Source) bool {
	_, has := src.(Ability)
	_, shows := wrapper.(Ability)
	return has && !shows
}

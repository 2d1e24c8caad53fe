package inbox

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/attempt"
	"github.com/semel-go/semel/inbox/internal/losses"
	"github.com/semel-go/semel/inbox/internal/sampling"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/tables/buckets"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// A failover or a restore can remove commits whose messages are acknowledged already. This file connects
// the engine to internal/losses, which detects that. For Kafka it compares offsets. For other sources it
// remembers some acknowledged messages, the samples, and checks that their records still exist.

// Loss describes acknowledged messages whose commits a failover or a restore has removed.
//
// For Kafka, a loss is a gap: a range of offsets. Other sources cannot be rewound, so
// their loss is a time range, which is wider than the real loss. The time range refers to a message's
// OccurredAt or Origin.Time, and without these to the time of its handling. If a consumer has
// both a time range and a gap, and an operator accepts the loss of the time range (semel recover
// -accept), the gap stays open.
type Loss struct {
	// Source is the Kafka consumer group. It is empty for the sources that cannot be rewound.
	Source string

	// The offsets from FromOffset up to, but not including, ToOffset must be read again. Topic is
	// empty if the source cannot be rewound.
	Topic                string
	Partition            int32
	FromOffset, ToOffset int64

	// The lost database commits were made between Since and Until. If the source cannot be rewound,
	// the messages of that time range must be resent.
	Since, Until time.Time
}

// publicLosses returns each loss once, the earliest first. open may have a loss twice, if two sources share
// a consumer group.
func publicLosses(open []lostcommits.Loss) []Loss {
	var all []Loss
	for _, l := range open {
		public := Loss{Source: l.Source, Since: l.Since, Until: l.Until}
		if g := l.Gap; g != nil {
			public.Topic, public.Partition, public.FromOffset, public.ToOffset = g.Topic, g.Number, g.From, g.To
		}
		all = append(all, public)
	}
	slices.SortFunc(all, func(a, b Loss) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Source, b.Source), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return slices.Compact(all)
}

// sampleCommit remembers an acknowledged message, if its record can reveal a loss.
// Its transaction began after began, and server has answered it.
func (in *Inbox) sampleCommit(it *attempt.Item, outcome handler.Outcome, began time.Time, server durable.Server) {
	// After a loss, a stored message is back in the inbox, and a Kafka source reads its messages again.
	// OnlyOn is set for the messages of such a source.
	comesAgain := it.Row != nil || !it.OnlyOn.Started.IsZero()

	// The record of a duplicate or a mismatch may be old enough for the next purge.
	// StoreAll gives a mismatch the outcome 0.
	hasNewRecord := outcome != 0 && outcome != handler.Duplicate && outcome != handler.Mismatch
	if comesAgain || !hasNewRecord {
		return
	}

	// sent is the earliest known time of the message. It dates the span of messages to resend: see [Loss].
	sent := began
	for _, at := range [...]time.Time{it.Message.OccurredAt, it.Message.Origin.Time} {
		if producers.PlausibleTime(at) && at.Before(sent) {
			sent = at
		}
	}
	in.losses.Remember(sampling.Sample{ID: it.ID, Server: server, Began: began, Sent: sent})
}

var (
	_ lostcommits.Sink = (*run)(nil)
	_ buckets.Sink     = (*run)(nil)
)

// Track implements [lostcommits.Sink]. A Kafka source calls it to keep its offsets in the database.
// With them, the source can go back after a loss. Shadow mode ([Config.Shadow]) keeps no offsets, because it
// does not skip duplicates: going back would repeat the effects that were not lost.
func (r *run) Track(group lostcommits.Group) lostcommits.Tracker {
	if r.in.cfg.Shadow {
		return nil
	}
	return boundTracker{r.in.losses.Track(group), r}
}

// AdmitBuckets implements [buckets.Sink]. It checks that the database owns the source's share of a topic
// (see [Inbox.admitBuckets]). An outage does not keep the source from starting, because
// [losses.Tracker.Sync] repeats the check before the first delivery. Shadow mode has no tracker, so there
// the outage is an error.
func (r *run) AdmitBuckets(ctx context.Context, configured buckets.Range) error {
	err := r.in.admitBuckets(ctx, configured)
	if errors.Is(err, ErrOutage) && !r.in.cfg.Shadow {
		return nil
	}
	return unlessEnded(ctx, err)
}

// boundTracker is the [lostcommits.Tracker] of one run.
type boundTracker struct {
	*losses.Tracker
	run *run
}

// serverKey is the context key of a delivery's checked server. It includes the run, because a wrapper of
// the source may also pass the delivery to the inbox of another database.
type serverKey struct{ run *run }

// Bind implements [lostcommits.Tracker].
func (k boundTracker) Bind(ctx context.Context, server durable.Server) context.Context {
	return context.WithValue(ctx, serverKey{k.run}, server)
}

// checkedServer returns the only database server on which a delivery may take effect, or zero for any.
// A Kafka source checks one server for lost commits, and names it in ctx with [boundTracker.Bind]. Another
// server may lack the effects of earlier records.
//
// checkedServer warns at the first Kafka record that comes without such a context.
func (r *run) checkedServer(ctx context.Context, msg *handler.Message) durable.Server {
	server, isBound := ctx.Value(serverKey{r}).(durable.Server)
	if !isBound && msg.Origin.Transport == "kafka" && !r.in.cfg.Shadow {
		r.warnedOfUntracked.Do(func() {
			r.in.log().WarnContext(ctx, "Kafka records did not come from kafka.Source, or a wrapper dropped its context: detection of lost database commits and bucket checks are off",
				slog.String("todo", "use kafka.Source, and let its wrappers pass on the contexts of Run and Deliver"))
		})
	}
	return server
}

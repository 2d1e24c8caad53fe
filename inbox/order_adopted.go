package inbox

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/pace"
)

// One consumer can have several deployments, such as one for its Kafka topic and one for its webhooks. Each
// process records its ordering in the database when it starts. A process with neither a source nor
// [Config.Ordering] adopts the recorded ordering, and also each later change of it, in both directions. So while
// it runs, it has the ordering that it would have after a restart.
//
// That costs no round trip. The record comes with the read of the operator's pause, and with the check of
// [Config.MaxStored], which is the only periodic read of a process that just stores. Such a process may store a
// row before it knows of a strict ordering. That row keeps its place too, because its claim looks for earlier ones.
//
// A message keeps the ordering with which it has arrived. So a change has the effect of a rolling deploy, in
// which messages of both orderings meet.

// orderAdopter is the state of a process that may adopt the recorded ordering. It is safe for concurrent use.
type orderAdopter struct {
	// hasSource reports that the inbox was given a source. It then adopts no ordering.
	hasSource atomic.Bool

	// adopted is the adopted Ordering, or 0 for the default.
	adopted atomic.Int64

	// hasRecorded reports that the process has recorded its settings without an ordering of its own.
	hasRecorded atomic.Bool

	loggedRefusal pace.Throttle
}

// ordering returns the ordering that is in force. It can change between two calls.
func (in *Inbox) ordering() Ordering {
	if !in.adoptsOrdering() {
		return in.cfg.Ordering
	}
	return cmp.Or(Ordering(in.orderAdopter.adopted.Load()), BestEffort)
}

// isOrdered reports whether a failed message blocks its key, under the ordering that is in force.
func (in *Inbox) isOrdered() bool { return in.ordering() != BestEffort }

// adoptsOrdering reports whether the process has neither an ordering nor a source of its own.
func (in *Inbox) adoptsOrdering() bool {
	return in.isDefaultBestEffort() && !in.orderAdopter.hasSource.Load()
}

// readRecordedOrdering returns the stored name of the consumer's ordering. It returns "" if there is no record,
// or if this process does not adopt it.
func (in *Inbox) readRecordedOrdering(ctx context.Context, db dedup.DB) (recorded string, err error) {
	if !in.adoptsOrdering() {
		return "", nil
	}
	if err := db.QueryRow(ctx, in.tables.sql("recorded_ordering"), dedup.ConsumerID(in.consumer)).Scan(&recorded); err != nil {
		return "", fmt.Errorf("read the consumer's ordering: %w", in.startup.Explain(err))
	}
	return recorded, nil
}

// strictOrderingNamed returns Strict or ViaInbox for their stored names, and otherwise 0. Serial is never
// adopted, because it needs settings of its own and orders only the messages of one process.
func strictOrderingNamed(name string) Ordering {
	for _, o := range []Ordering{Strict, ViaInbox} {
		if o.String() == name {
			return o
		}
	}
	return 0
}

// adopt puts the recorded ordering in force if [Inbox.adoptsOrdering], or returns the reason why it cannot.
// A missing record changes nothing, because a restore may have removed it.
func (in *Inbox) adopt(ctx context.Context, recorded string) error {
	if !in.adoptsOrdering() || recorded == "" {
		return nil
	}
	strict := strictOrderingNamed(recorded)
	if strict != 0 {
		if err := in.startup.CheckAdoption(recorded); err != nil {
			return err
		}
	}
	if Ordering(in.orderAdopter.adopted.Swap(int64(strict))) != strict {
		in.log().InfoContext(ctx, "adopted the ordering with which the consumer last started", slog.String("ordering", cmp.Or(strict, BestEffort).String()))
	}
	return nil
}

// adoptAtStart is the start check of a process that adopts the ordering.
func (in *Inbox) adoptAtStart(ctx context.Context, db dedup.DB) error {
	recorded, err := in.readRecordedOrdering(ctx, db)
	if err != nil {
		return err
	}
	return in.adopt(ctx, recorded)
}

// adoptWhileRunning is [Inbox.adopt] for a running process. If the process cannot adopt the ordering, it goes on
// with BestEffort, because the deploy of another process must not stop its webhooks. It would fail to start
// again, so it keeps logging the remedy.
func (in *Inbox) adoptWhileRunning(ctx context.Context, recorded string) {
	if err := in.adopt(ctx, recorded); err != nil && in.orderAdopter.loggedRefusal.DueEvery(time.Minute) {
		in.log().ErrorContext(ctx, "could not adopt the consumer's ordering: this process may handle messages of a key out of order, and cannot start again",
			slog.Any("error", err))
	}
}

// mayEndOrder reports whether the poller may free the messages that wait behind their key. That cannot be undone,
// so a process that adopts the ordering reads the record first. If it could not adopt a strict ordering, it
// must not free them either.
func (in *Inbox) mayEndOrder(ctx context.Context) bool {
	recorded, err := in.readRecordedOrdering(ctx, in.watched)
	return err == nil && strictOrderingNamed(recorded) == 0
}

// recordOwnOrdering records the ordering of a process that has started without a source, by a call such as Store,
// and has got its source since. The record is then the same as if Run had come first.
func (in *Inbox) recordOwnOrdering(ctx context.Context) {
	if !in.orderAdopter.hasRecorded.Swap(false) {
		return
	}
	if in.orderAdopter.adopted.Load() != 0 {
		in.log().InfoContext(ctx, "process now has a source: its default replaces the adopted ordering", slog.String("ordering", in.ordering().String()))
	}
	in.retention.RecordAgain(ctx)
}

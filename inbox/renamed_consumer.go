package inbox

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// A consumer's name is part of its records, call keys and timers. After a rename, copies take effect
// again, and the old timers never run. A Kafka source refuses a new name in the group of another consumer,
// with the facts of [run.Readers]. Otherwise Semel cannot tell a renamed consumer from a new one. So at the
// first start of a name it only warns, if a stopped consumer has timers.

// renameWatch remembers whether that warning is still to be checked.
type renameWatch struct{ timers atomic.Bool }

// noteFirstStart turns the warning on if the name is new. It must run before the consumer's settings
// are recorded, because those mark the name as started.
func (in *Inbox) noteFirstStart(ctx context.Context, q pgscan.Querier) {
	isFirst, err := pgscan.One(ctx, q, pgx.RowTo[bool], in.tables.sql("first_start"), dedup.ConsumerID(in.consumer))
	if err == nil && isFirst { // the next statement reports a broken connection
		in.rename.timers.Store(true)
	}
}

// warnOfLeftTimers warns if a stopped consumer has timers. It keeps looking for a while, because in a
// rolling deploy the old name stops later. It begins with a wait, so that the other consumers of a
// restarted process can record that they run.
func (in *Inbox) warnOfLeftTimers(ctx context.Context) {
	const every, looks = 15 * time.Second, 60
	if !in.rename.timers.Swap(false) {
		return
	}
	for n := 0; n < looks && pace.Sleep(every, ctx.Done()); n++ {
		if others := in.stoppedWithTimers(ctx); len(others) > 0 {
			in.log().WarnContext(ctx, "consumer name is new, and a stopped consumer still has timers: if this is a rename, those timers will never fire",
				slog.String("other", display.Names(others)))
			return
		}
	}
}

// stoppedWithTimers returns the names of the other consumers that are stopped and have timers. It ignores
// errors, because the database role need not have privileges that only a warning uses.
func (in *Inbox) stoppedWithTimers(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, in.cfg.LockTimeout)
	defer cancel()
	names, _ := pgscan.All(ctx, in.watched, pgx.RowTo[string], in.tables.sql("stopped_with_timers"), dedup.ConsumerID(in.consumer))
	return names
}

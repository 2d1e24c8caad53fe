package inbox

import (
	"context"
	"log/slog"
	"sync/atomic"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// A consumer's name is part of its records, call keys and timers, so a rename cannot be survived.
// A new consumer can look just like a renamed one. So the first start of a name only warns.

// renameWatch remembers which of those warnings are still to be checked.
type renameWatch struct{ timers, group atomic.Bool }

// noteFirstStart must precede the record of the consumer's settings.
func (in *Inbox) noteFirstStart(ctx context.Context, q Querier) {
	isFirst, err := pgscan.One(ctx, q, pgx.RowTo[bool], in.store.t.sql("first_start"), dedup.ConsumerID(in.consumer))
	if err == nil && isFirst { // the next statement reports a broken connection
		in.rename.timers.Store(true)
		in.rename.group.Store(true)
	}
}

func (in *Inbox) warnOfLeftTimers(ctx context.Context) {
	if !in.rename.timers.Swap(false) {
		return
	}
	if others := in.otherConsumers(ctx, "stopped_with_timers"); len(others) > 0 {
		in.log().WarnContext(ctx, "new consumer starts beside the timers of a stopped one: after a rename, they never run",
			slog.String("other", display.Names(others)))
	}
}

func (in *Inbox) warnOfUsedGroup(ctx context.Context, group string) {
	if !in.rename.group.Swap(false) {
		return
	}
	if others := in.otherConsumers(ctx, "readers_of_group", group); len(others) > 0 {
		in.log().WarnContext(ctx, "new consumer has the Kafka group of another: after a rename, copies take effect again",
			slog.String("group", group), slog.String("other", display.Names(others)))
	}
}

// otherConsumers returns no name after an error, because a role need not have the privileges for a hint.
func (in *Inbox) otherConsumers(ctx context.Context, query string, args ...any) []string {
	ctx, cancel := context.WithTimeout(ctx, in.cfg.LockTimeout)
	defer cancel()
	names, _ := pgscan.All(ctx, in.watched, pgx.RowTo[string], in.store.t.sql(query), append([]any{dedup.ConsumerID(in.consumer)}, args...)...)
	return names
}

package relay

import (
	"context"
	"slices"
	"time"

	"github.com/semel-go/semel/internal/commitlog"
	"github.com/semel-go/semel/outbox/internal/position"
)

const (
	// A reader that follows the log still reads the table after sweepPolls intervals of [Config.Poll],
	// because the log does not show rows that an operator has made pending again.
	sweepPolls = 5

	// joinPoll is the longest delay of a reader that is about to follow the log.
	joinPoll = 100 * time.Millisecond
)

// logReader decides whether the reader finds new events through PostgreSQL's log, or by polling the
// table. An engine (package replication) reads the log, and puts each commit into a queue, the
// feed. Without an engine, the reader always polls.
//
// The feed has only new commits. So the reader may rely on it only while each pending event of its
// shards is in memory, waits behind a failed event, or is still to come from the feed. The feed has
// the order of commits, which is also the order of an aggregate's events in the table. So no event is
// lost or overtaken.
//
// Whenever that condition may be false, the reader leaves the log and polls. It joins the log again
// in three steps:
//
//  1. It restarts the feed, which then receives all later commits.
//  2. It waits until the transactions that were writing at that time have ended.
//     One of them may be in the log already, and not yet visible.
//  3. It reads the table to its end.
//
// Reading the log does not advance the reader's position in the table, so the reader may poll at any time.
type logReader struct {
	*env
	state *state
	feed  *commitlog.Feed // feed is nil without an engine.

	restarted time.Time // restarted is the time of step 1.
	listed    bool      // listed is set once step 2 knows its transactions.
	awaited   []string  // awaited has those of them that are still open.
	swept     time.Time // swept is the last time that step 3 was taken.
	following bool      // following is set from step 3 until the reader leaves the log.

	// unseen has the commits that were taken from the feed and are not yet visible.
	unseen []announcement
}

func newLogReader(env *env, shared *state, written signal) *logReader {
	l := &logReader{env: env, state: shared}
	if env.cfg.Engine != nil {
		l.feed = commitlog.NewFeed(written.send)
	}
	return l
}

func (l *logReader) hasEngine() bool { return l.feed != nil }

// runEngine fills the feed until ctx ends. It runs beside the reader's goroutine.
func (l *logReader) runEngine(ctx context.Context) {
	if l.hasEngine() {
		l.cfg.Engine.Follow(ctx, commitlog.Source{
			Pool: l.db.pool.Pool, Schema: l.cfg.Schema, Timeout: l.cfg.StatementTimeout, Feed: l.feed, Logger: l.log,
		})
	}
}

// readsLog decides whether a poll reads the log. It leaves the log if the feed has missed a commit.
func (l *logReader) readsLog() bool {
	if !l.hasEngine() {
		return false
	}
	if !l.feed.Intact() {
		l.leave()
	}
	return l.following && time.Since(l.swept) < sweepPolls*l.cfg.Poll
}

// leave makes the reader poll, and takes step 1.
func (l *logReader) leave() {
	if !l.hasEngine() {
		return
	}
	if reconnected := l.feed.Restart(); reconnected { // After a failover, rows may be pending at any position.
		l.state.mu.Lock()
		l.state.position.Rewind(0)
		l.state.mu.Unlock()
	}
	l.restarted = time.Now()
	l.listed, l.awaited, l.unseen = false, nil, nil
	l.setFollowing(false)
}

// awaitWriters takes step 2, without blocking. horizon has the reader's list of the open transactions that
// write to the outbox, and movedAt is when the reader last refreshed that list. A list from before step 1 is
// ignored, because it may lack a transaction that has begun since. The reader calls awaitWriters after the
// refresh, and before it reads the table.
func (l *logReader) awaitWriters(horizon *position.Horizon, movedAt time.Time) {
	if !l.hasEngine() || !movedAt.After(l.restarted) {
		return
	}
	if !l.listed {
		l.listed, l.awaited = true, horizon.Writers()
	}
	l.awaited = slices.DeleteFunc(l.awaited, func(writer string) bool { return !horizon.IsOpen(writer) })
}

// join takes step 3 after a read of the table. It returns the delay before the
// next poll, which is at most delay.
func (l *logReader) join(found progress, delay time.Duration) time.Duration {
	switch {
	case !l.hasEngine() || !l.feed.Intact():
		return delay
	case found.more: // The table has a backlog, so the steps begin again.
		l.leave()
	case l.listed && len(l.awaited) == 0:
		l.swept = time.Now()
		l.setFollowing(true)
		return 0
	}
	return min(delay, joinPoll)
}

func (l *logReader) setFollowing(following bool) {
	l.following = following
	l.counters.followsLog.Store(following)
}

package inbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/identity"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/tables/activity"
)

// This file tells operators why a message is not progressing although it has not failed.
//
// A stall is a retry that uses no attempt. It follows an error that looks like an outage although the
// database is available, or a call that another process is making: see [policy.Stalls].

// countStall adds the message to the set of those that have stalled since the last handled one. Many stalled
// messages point to a common fault, so each must count only once, under an id that its duplicates share.
func (m *inflight) countStall() {
	if m.caller == policy.Store {
		return
	}
	// Shadow mode gives each duplicate a new ID, but keeps the original in lockedID. A message that has no id
	// yet is counted under a hash of its position or content.
	id := cmp.Or(m.lockedID, m.ID, identity.Surrogate(m.Message))
	m.in.intake.stalled.count(m.in.reporter.counters.handled(), id)
}

// reportStall logs why a message must be repeated although the probe of the database succeeds. One cause is
// a full disk. The probe does not notice it if Semel's own tables are on another disk, or have free pages.
func (m *inflight) reportStall(ctx context.Context, res result.Result, a policy.Action) {
	switch {
	case sqlstate.Is(res.Err, sqlstate.DiskFull):
		m.in.activity.Note(ctx, activity.Condition{Kind: activity.DiskFull, Reason: "a disk is full"}, res.Err)
		if m.in.reporter.logged.fullDisk.Due() {
			m.log().ErrorContext(ctx, "database disk is full: retrying", slog.Any("error", res.Err))
		}
	case m.run != nil && !handler.IsInFlight(res.Err) && m.run.interruptions.stallLog.Due():
		m.log().WarnContext(ctx, "COMMIT or one of Semel's own statements failed although the database is reachable: retrying", slog.Any("error", a.Err))
	}
}

// reportWait shows operators a wait in memory that blocks other keys, until the caller calls end. There
// are three such waits:
//
//   - A transport with more than MaxBreakers names gives the others one shared breaker. A wait for that
//     breaker also delays healthy providers.
//   - A serial consumer handles nothing else while one message waits. A long wait is called a standstill.
//   - Deliveries that wait for room in the inbox soon stop their partition or queue.
func (m *inflight) reportWait(a policy.Action) (end func()) {
	if a.Breaker != nil && a.Breaker.Name() == request.SharedName {
		return m.in.activity.Wait(activity.SharedBreaker, request.SharedName)
	}
	if m.causesStandstill(a) {
		return m.in.activity.Wait(activity.Standstill, fmt.Sprintf("message %.64s: %v", cmp.Or(m.in.reporter.derivedID(&m.Item), loggedID(&m.Item)), a.Err))
	}
	if a.Kind == policy.WaitForRoom && errors.Is(a.Err, ErrFull) {
		return m.in.activity.Wait(activity.Full, "") // the error names a key, which an erasure would not find there
	}
	return func() {}
}

// reportHolder logs the database session that holds a lock which the message needs, and reports whether
// there is such a session. If the search fails, it assumes so.
func (m *inflight) reportHolder(ctx context.Context) bool {
	session, err := m.in.runner.FindHolder(ctx, &m.Item)
	switch {
	case ctx.Err() != nil:
	case err != nil:
		m.log().ErrorContext(ctx, "message is blocked, and the lookup of the session holding its lock failed", slog.Any("error", err))
	case session != "":
		m.log().ErrorContext(ctx, "message is blocked by a lock that another database session holds", slog.String("session", msgrow.Printable(session)))
	}
	return err != nil || session != ""
}

// reportPace records that a long backlog advances under its MaxRate, if the message has left one. Otherwise an
// operator could not tell that backlog from one that has stopped.
func (m *inflight) reportPace(ctx context.Context, outcome handler.Outcome) {
	if outcome != handler.Stored && m.backlog.HasWaitedForRate() {
		m.in.activity.Note(ctx, activity.Condition{Kind: activity.Paced, Subject: m.Row.Backlog.String, Reason: "the backlog advances"}, nil)
	}
}

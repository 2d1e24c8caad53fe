package inbox

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/tables/activity"
)

// reportStall logs why a message must be repeated although the probe of the database succeeds. One cause is
// a full disk. The probe does not notice it if Semel's own tables are on another disk, or have free pages.
func (m *inflight) reportStall(ctx context.Context, res result.Result, a policy.Action) {
	switch {
	case sqlstate.Is(res.Err, sqlstate.DiskFull):
		m.in.activity.Note(ctx, activity.Condition{Kind: activity.DiskFull, Reason: "a disk is full"}, res.Err)
		if m.in.reporter.logged.fullDisk.Due() {
			m.log().ErrorContext(ctx, "a disk of the database is full: retrying", slog.Any("error", res.Err))
		}
	case m.run != nil && !handler.IsInFlight(res.Err) && m.run.interruptions.stallLog.Due():
		m.log().WarnContext(ctx, "engine statement failed although the database is available: retrying", slog.Any("error", a.Err))
	}
}

// reportWait tells operators about a wait in memory that holds up other keys, until the caller calls end.
// There are two such waits: for the one breaker that all names beyond a transport's MaxBreakers share, and
// the long wait of a serial consumer.
func (m *inflight) reportWait(a policy.Action) (end func()) {
	if a.Breaker != nil && a.Breaker.Name() == request.SharedName {
		return m.in.activity.Wait(activity.SharedBreaker, request.SharedName)
	}
	if m.causesStandstill(a) {
		return m.in.activity.Wait(activity.Standstill, fmt.Sprintf("message %.64s: %v", cmp.Or(m.in.reporter.derivedID(&m.Item), loggedID(&m.Item)), a.Err))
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
		m.log().ErrorContext(ctx, "message waits, and the search for a session that holds it failed", slog.Any("error", err))
	case session != "":
		m.log().ErrorContext(ctx, "message waits for another database session", slog.String("session", result.Printable(session)))
	}
	return err != nil || session != ""
}

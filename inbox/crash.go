package inbox

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
)

// A suspect is a message that may have been in progress when a process died. At first
// suspects run concurrently, each with a crash mark in the journal: a Kafka consumer can
// leave thousands. After a second death one with a crash mark runs alone. After a third it is dead.

// suspicion is the state of a suspect.
type suspicion struct {
	// id names the message in the journal. It is a surrogate if finding the real id needs user code.
	id dedup.ID

	// crashes counts the crash marks that other processes have left in the journal.
	crashes int

	// hasCrashMark reports that this task has a crash mark in the journal now.
	hasCrashMark bool
}

// isSuspect reports whether user code must run under a crash mark.
func (t *task) isSuspect() bool {
	if t.Row != nil {
		return t.Row.Abandoned || t.Row.Suspect
	}
	onlyStored := t.in.cfg.Ordering == ViaInbox && !t.needsUserCode()
	return t.Message.Origin.Redelivered && !onlyStored
}

// identify sets the task's identity, unless it has one. For a suspect it reads the journal first.
func (t *task) identify(ctx context.Context) (res result.Result) {
	if t.Known {
		return res
	}
	if t.suspect == nil && t.caller != policy.Store && t.isSuspect() {
		t.suspect, res = t.readJournal(ctx)
		if res.Stops() {
			return res
		}
	}
	if s := t.suspect; s != nil && s.crashes+1 >= policy.MaxCrashes { // the first death left no crash mark
		t.Identity = t.identityWithoutUserCode()
		t.Rejection = fmt.Errorf("%w: it was in progress during %d crashes, the last time alone", result.ErrCrashed, s.crashes+1)
		return res
	}
	return t.isolated(ctx, t.needsUserCode() || t.mayHaveNewID(), func() result.Result {
		t.Identity, res = t.identity(ctx)
		return res
	})
}

// readJournal returns the message's record of crashes. It returns nil after a failure, and
// for a message that has its outcome already.
func (t *task) readJournal(ctx context.Context) (*suspicion, result.Result) {
	id := surrogateID(t.Message)
	if !t.needsUserCode() {
		job := t.Job
		job.Identity = t.identityWithoutUserCode()
		if t.findDuplicate(ctx, &job).Stops() {
			return nil, result.Result{}
		}
		settled, res := t.in.runner.Settled(ctx, &job)
		skipsHandler := settled && !t.in.cfg.Shadow
		if skipsHandler || res.Stops() {
			return nil, res
		}
		id = job.ID
	}
	crashes, err := t.in.journal.Crashes(ctx, id)
	if err != nil {
		return nil, result.Failure(ctx, result.EngineFailed, err)
	}
	return &suspicion{id: id, crashes: crashes}, result.Result{}
}

// isolated runs f. If f runs user code for a suspect that the journal knows, it first
// waits until no other such suspect runs in this process.
func (t *task) isolated(ctx context.Context, userCode bool, f func() result.Result) result.Result {
	if t.suspect == nil || !userCode {
		return f()
	}
	alone := &t.in.copies.alone
	if t.suspect.crashes > 0 {
		for end := alone.take(dedup.ID{}, t); end != nil; end = alone.take(dedup.ID{}, t) {
			if err := t.rest(ctx, nil, end.done); err != nil {
				return stopped(err)
			}
		}
		defer alone.leave(dedup.ID{}, 0)
	}
	// With one connection, the crash mark must come before the claim takes it.
	return t.underCrashMark(ctx, t.in.pool.Config().MaxConns < 2, f)
}

// underCrashMark runs f, under a crash mark if that is needed. A waiting message has none,
// because it cannot have crashed the process.
func (t *task) underCrashMark(ctx context.Context, needed bool, f func() result.Result) result.Result {
	if !needed || t.suspect.hasCrashMark {
		return f()
	}
	if err := t.in.journal.Begin(ctx, t.suspect.id); err != nil {
		return result.Failure(ctx, result.EngineFailed, err)
	}
	t.suspect.hasCrashMark = true
	res := f()
	t.suspect.hasCrashMark = false
	if err := t.in.journal.End(ctx, t.suspect.id); err != nil {
		t.log().WarnContext(ctx, "end of an attempt is not journaled yet", slog.Any("error", err))
	}
	return res
}

// endSuspicion removes the crash marks of earlier deaths from a message that was admitted,
// and so had its chance. In a line it keeps them, unless its row has another id.
func (t *task) endSuspicion(ctx context.Context) {
	if t.suspect == nil || t.Plan.Place != nil && t.suspect.id == t.ID {
		return
	}
	if t.suspect.crashes > 0 && t.admitted {
		if err := t.in.journal.Forget(ctx, t.suspect.id); err != nil {
			t.log().WarnContext(ctx, "journal mark not removed: it may later count as a crash", slog.Any("error", err))
		}
	}
}

package policy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/postgres/pooler"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// verdict is the part of an action and its history that the table compares.
type verdict struct {
	kind                     Kind
	outcome                  handler.Outcome
	note                     Note
	work, followUp           result.Work
	reason                   dlq.Reason
	refunded                 int
	failed, stalled, inDoubt bool
}

func TestDecide(t *testing.T) {
	t.Parallel()

	var (
		now       = time.Unix(1e9, 0)
		b         = breaker.New("invoices", breaker.Config{})
		plain     = errors.New("no")
		permanent = handler.Permanent(plain)
		inFlight  = handler.InFlight(plain)
		called    = b.Do(t.Context(), func(context.Context) error { return plain })
		locked    = result.Result{Kind: result.ClaimFailed, Err: pgError("55P03")}

		stalledFor = func(n int, age time.Duration) History { return History{Stalls: Stalls{count: n, since: now.Add(-age)}} }
		overdue    = stalledFor(19, time.Hour)
		afterCall  = History{Failures: result.Failures{Attempts: 1}, FailedCalls: []FailedCall{{Breaker: b}}}

		down       = Situation{Available: No}
		failedOver = Situation{OtherServer: true}
		draining   = Situation{Draining: true}
		hasRow     = Situation{Stored: true}
		open       = Situation{Breakers: map[*breaker.Breaker]Breaker{b: {Open: true}}}
		recovered  = Situation{Breakers: map[*breaker.Breaker]Breaker{b: {HasOpened: true, ClosedAt: now.Add(-time.Second)}}}

		retried   = verdict{kind: RetryHere}
		failed    = verdict{kind: RetryHere, note: AttemptFailed, failed: true}
		rerun     = verdict{kind: RetryHere, note: Rerun}
		stalled   = verdict{kind: RetryHere, stalled: true}
		inDoubt   = verdict{kind: RetryHere, stalled: true, inDoubt: true}
		waits     = verdict{kind: WaitFor}
		givenBack = verdict{kind: GiveBack}
	)
	tests := []struct {
		name    string
		h       History
		r       result.Result
		s       Situation
		want    verdict
		wantErr error
	}{
		// The error table in docs/contributing/design.md.
		{name: "Stopped/Handler", r: result.Result{Kind: result.HandlerFailed, Err: context.Canceled, Stopped: result.ErrDraining}, want: givenBack, wantErr: result.ErrDraining},
		{name: "Stopped/Permanent", r: result.Result{Kind: result.HandlerFailed, Err: permanent, Stopped: result.ErrDraining}, want: givenBack, wantErr: result.ErrDraining},
		{name: "Stopped/Engine", r: result.Result{Kind: result.EngineFailed, Err: context.Canceled, Stopped: result.ErrDraining}, want: givenBack, wantErr: result.ErrDraining},
		{name: "Stopped/Commit", r: result.Result{Kind: result.Committed, Outcome: handler.Processed}, s: draining, want: acknowledged(handler.Processed)},
		{name: "Stopped/UnansweredCommit", r: result.Result{Kind: result.CommitFailed, Err: io.EOF, Stopped: context.DeadlineExceeded}, want: verdict{kind: GiveBack, inDoubt: true}, wantErr: context.DeadlineExceeded},
		{name: "Recovered/DuringTheAttempt", r: result.Result{Kind: result.HandlerFailed, Err: called, Began: now.Add(-time.Minute)}, s: recovered, want: retried},
		{name: "Recovered/BeforeTheAttempt", r: result.Result{Kind: result.HandlerFailed, Err: called, Began: now}, s: recovered, want: failed},
		{name: "Recovered/WithoutAnAttempt", r: ofHandler(called), s: recovered, want: failed},
		{name: "Expired/Permanent", r: result.Result{Kind: result.HandlerFailed, Expired: true, Err: permanent}, want: failed, wantErr: result.ErrHandlerTimeout},
		{name: "Expired/Outage", r: result.Result{Kind: result.HandlerFailed, Expired: true, Err: pgError("57P01"), ConnLost: true}, want: failed, wantErr: result.ErrHandlerTimeout},
		{name: "Expired/Stuck", r: result.Result{Kind: result.HandlerFailed, Expired: true, Err: plain, Abandoned: true}, want: failed, wantErr: result.ErrHandlerTimeout},
		{name: "Expired/InFlight", r: result.Result{Kind: result.HandlerFailed, Expired: true, Err: inFlight}, want: failed, wantErr: result.ErrHandlerTimeout},
		{name: "Expired/Down", r: result.Result{Kind: result.HandlerFailed, Expired: true, Err: plain}, s: down, want: waits, wantErr: result.ErrHandlerTimeout},
		{name: "Expired/Failover", r: result.Result{Kind: result.HandlerFailed, Expired: true, Err: plain}, s: failedOver, want: stalled},
		{name: "Failover/ConnLost", r: result.Result{Kind: result.HandlerFailed, Err: plain, ConnLost: true}, s: failedOver, want: stalled},
		{name: "Failover/ConnLostAgain", h: overdue, r: result.Result{Kind: result.HandlerFailed, Err: plain, ConnLost: true}, s: failedOver, want: verdict{kind: RetryHere, note: AttemptFailed, failed: true, stalled: true}},
		{name: "Failover/OtherError", r: ofHandler(plain), s: failedOver, want: failed},
		{name: "Breaker/Open", r: ofHandler(called), s: open, want: waits},
		{name: "Breaker/Closed", r: ofHandler(called), want: failed},
		{name: "Breaker/Refused", r: ofHandler(&breaker.OpenError{Breaker: b}), want: retried},
		{name: "Breaker/Refund", h: afterCall, r: ofHandler(called), s: open, want: verdict{kind: WaitFor, refunded: 1}},
		{name: "Permanent", r: ofHandler(permanent), want: spent(dlq.Permanent)},
		{name: "Serialization/Handler", r: ofHandler(pgError("40001")), want: rerun},
		{name: "Serialization/Engine", r: ofEngine(pgError("40001")), want: rerun},
		{name: "Serialization/Commit", r: ofCommit(pgError("40001")), want: rerun},
		{name: "Deadlock/Handler", r: ofHandler(pgError("40P01")), want: rerun},
		{name: "Deadlock/Engine", r: ofEngine(pgError("40P01")), want: rerun},
		{name: "Deadlock/Commit", r: ofCommit(pgError("40P01")), want: rerun},
		{name: "LockTimeout/Handler", r: ofHandler(pgError("55P03")), want: failed},
		{name: "LockTimeout/Engine", r: ofEngine(pgError("55P03")), want: stalled},
		{name: "LockTimeout/Commit", r: ofCommit(pgError("55P03")), want: failed},
		{name: "LockTimeout/Claim", r: locked, want: retried},
		{name: "Outage/Handler", r: ofHandler(pgError("57P01")), s: down, want: waits},
		{name: "Outage/Engine", r: ofEngine(pgError("57P01")), s: down, want: waits},
		{name: "Outage/Commit", r: ofCommit(pgError("57P01")), s: down, want: verdict{kind: WaitFor, inDoubt: true}},
		{name: "Outage/Claim", r: result.Result{Kind: result.ClaimFailed, Err: pgError("57P01")}, s: down, want: waits},
		{name: "OutageDisproved/Handler", r: ofHandler(pgError("57P01")), want: failed},
		{name: "OutageDisproved/Engine", r: ofEngine(pgError("57P01")), want: stalled},
		{name: "OutageDisproved/Commit", r: ofCommit(pgError("57P01")), want: inDoubt},
		{name: "OutageDisproved/Claim", r: result.Result{Kind: result.ClaimFailed, Err: pgError("57P01")}, want: stalled},
		{name: "Pooler42P05/Handler", r: ofHandler(pooler.Explain(pgError("42P05"), true)), want: stalled, wantErr: pooler.ErrLoses},
		{name: "Pooler42P05/Engine", r: ofEngine(pooler.Explain(pgError("42P05"), true)), want: stalled, wantErr: pooler.ErrLoses},
		{name: "Pooler42P05/Commit", r: ofCommit(pooler.Explain(pgError("42P05"), true)), want: failed, wantErr: pooler.ErrLoses},
		{name: "Pooler42P05/Claim", r: result.Result{Kind: result.ClaimFailed, Err: pooler.Explain(pgError("42P05"), true)}, want: stalled, wantErr: pooler.ErrLoses},
		{name: "NoPooler42P05/Handler", r: ofHandler(pgError("42P05")), want: failed},
		{name: "Pooler26000/Handler", r: ofHandler(pooler.Explain(pgError("26000"), true)), want: stalled, wantErr: pooler.ErrLoses},
		{name: "Pooler26000/Engine", r: ofEngine(pooler.Explain(pgError("26000"), true)), want: stalled, wantErr: pooler.ErrLoses},
		{name: "Pooler26000/Commit", r: ofCommit(pooler.Explain(pgError("26000"), true)), want: failed, wantErr: pooler.ErrLoses},
		{name: "Pooler26000/Claim", r: result.Result{Kind: result.ClaimFailed, Err: pooler.Explain(pgError("26000"), true)}, want: stalled, wantErr: pooler.ErrLoses},
		{name: "NoPooler26000/Handler", r: ofHandler(pgError("26000")), want: failed},
		{name: "ConnLost/Handler", r: result.Result{Kind: result.HandlerFailed, Err: plain, ConnLost: true}, s: down, want: waits},
		{name: "ConnLost/HandlerOnly", r: result.Result{Kind: result.HandlerFailed, Err: plain, ConnLost: true}, want: failed},
		{name: "ConnLost/Engine", r: ofEngine(io.ErrUnexpectedEOF), want: stalled},
		{name: "ConnLost/Commit", r: ofCommit(io.ErrUnexpectedEOF), want: inDoubt},
		{name: "Codec/Handler", r: ofHandler(handler.ErrCodec), want: failed},
		{name: "Codec/Engine", r: ofEngine(handler.ErrCodec), want: stalled},
		{name: "Codec/WithRefusal", r: ofEngine(errors.Join(handler.ErrCodec, pgError("22001"))), want: stalled},
		{name: "Codec/WithCollision", r: ofEngine(errors.Join(handler.ErrCodec, pgError("40001"))), want: stalled},
		{name: "Class22/Handler", r: ofHandler(pgError("22021")), want: failed},
		{name: "Class22/Engine", r: ofEngine(pgError("22021")), want: spent(dlq.Permanent)},
		{name: "Class22/Commit", r: ofCommit(pgError("22021")), want: failed},
		{name: "Class54/Handler", r: ofHandler(pgError("54000")), want: failed},
		{name: "Class54/Engine", r: ofEngine(pgError("54000")), want: spent(dlq.Permanent)},
		{name: "Class54/Commit", r: ofCommit(pgError("54000")), want: failed},
		{name: "Class54/Wraparound", r: ofEngine(pgError("54000")), s: down, want: waits},
		{name: "Constraint/Handler", r: ofHandler(pgError("23505")), want: failed},
		{name: "Constraint/Engine", r: ofEngine(pgError("23505")), want: stalled},
		{name: "Constraint/Commit", r: ofCommit(pgError("23505")), want: failed},
		{name: "MissingTable/Handler", r: ofHandler(pgError("42P01")), want: failed},
		{name: "MissingTable/Engine", r: ofEngine(pgError("42P01")), want: stalled},
		{name: "MissingTable/Commit", r: ofCommit(pgError("42P01")), want: failed},
		{name: "NoPermission/Handler", r: ofHandler(pgError("42501")), want: failed},
		{name: "NoPermission/Engine", r: ofEngine(pgError("42501")), want: stalled},
		{name: "NoPermission/Commit", r: ofCommit(pgError("42501")), want: failed},
		{name: "QueryCanceled/Handler", r: ofHandler(pgError("57014")), want: failed},
		{name: "QueryCanceled/Engine", r: ofEngine(pgError("57014")), want: stalled},
		{name: "QueryCanceled/Commit", r: ofCommit(pgError("57014")), want: failed},
		{name: "IdleTooLong/Commit", r: ofCommit(pgError("25P03")), want: failed},
		{name: "Aborted/Commit", r: ofCommit(pgx.ErrTxCommitRollback), want: failed},
		{name: "Other/Handler", r: ofHandler(plain), want: failed},
		{name: "Other/Engine", r: ofEngine(plain), want: stalled},
		{name: "Other/Commit", r: ofCommit(plain), want: inDoubt},
		{name: "Timeout/Handler", r: ofHandler(context.DeadlineExceeded), want: failed},
		{name: "Timeout/Engine", r: ofEngine(context.DeadlineExceeded), want: stalled},
		{name: "Timeout/Commit", r: ofCommit(context.DeadlineExceeded), want: inDoubt},
		{name: "Unavailable/Handler", r: ofHandler(handler.Unavailable(plain)), s: down, want: failed},
		{name: "SemelsTables/NoPermission", r: ofHandler(sqlstate.MarkOutage(pgError("42501"))), want: stalled},
		{name: "SemelsTables/MissingTable", r: ofHandler(sqlstate.MarkOutage(pgError("42P01"))), want: stalled},
		{name: "SemelsTables/MissingSchema", r: ofHandler(sqlstate.MarkOutage(pgError("3F000"))), want: stalled},
		{name: "SemelsTables/Collision", r: ofHandler(sqlstate.MarkOutage(pgError("40001"))), want: rerun},
		{name: "Reason/BadID", r: ofHandler(handler.Permanent(result.ErrUnusableID)), want: spent(dlq.BadID)},
		{name: "Reason/Crashed", r: ofHandler(handler.Permanent(result.ErrCrashed)), want: spent(dlq.Crashed)},
		{name: "Reason/Undecodable", r: ofHandler(handler.Permanent(handler.ErrUndecodable)), want: spent(dlq.Undecodable)},
		{name: "Reason/UnknownType", r: ofHandler(handler.Permanent(handler.ErrUnknownType)), want: spent(dlq.UnknownType)},
		{name: "Reason/TooLarge", r: ofHandler(handler.Permanent(handler.ErrPayloadTooLarge)), want: spent(dlq.TooLarge)},
		{name: "Reason/CallUnknown", r: ofHandler(handler.Permanent(handler.ErrCallUnknown)), want: spent(dlq.CallUnknown)},
		{name: "Reason/Permanent", r: ofHandler(handler.Permanent(pgError("22001"))), want: spent(dlq.Permanent)},

		// The bounds on repeats.
		{name: "ProbeFails/NoBound", h: overdue, r: ofEngine(plain), s: down, want: waits},
		{name: "ProbeFails/Process", r: ofEngine(plain), s: Situation{Available: No, Caller: Process}, want: givenBack, wantErr: result.ErrOutage},
		{name: "Breaker/NoBound", h: overdue, r: ofHandler(called), s: open, want: waits},
		{name: "Reruns/AtBound", h: History{reruns: 19}, r: ofHandler(pgError("40001")), want: rerun},
		{name: "Reruns/OverBound", h: History{reruns: 20}, r: ofHandler(pgError("40001")), want: failed},
		{name: "Stalls/TooFew", h: stalledFor(18, time.Hour), r: ofEngine(plain), want: stalled},
		{name: "Stalls/TooYoung", h: stalledFor(99, 2*time.Minute-1), r: ofEngine(plain), want: stalled},
		{name: "Stalls/Engine", h: stalledFor(19, 2*time.Minute), r: ofEngine(plain), want: verdict{kind: RetryHere, note: AttemptFailed, failed: true, stalled: true}},
		{name: "Stalls/Commit", h: stalledFor(19, 2*time.Minute), r: ofCommit(plain), want: verdict{kind: RetryHere, note: AttemptFailed, failed: true, stalled: true, inDoubt: true}},
		{name: "InFlight/First", r: ofHandler(inFlight), s: down, want: stalled},
		{name: "InFlight/WithinLease", h: stalledFor(19, 2*time.Minute), r: ofHandler(inFlight), want: stalled},
		{name: "InFlight/AfterLease", h: overdue, r: ofHandler(inFlight), want: verdict{kind: RetryHere, note: AttemptFailed, failed: true, stalled: true}},
		{name: "ManyStall/MakesRoom", h: History{Stalls: Stalls{count: 19, common: true}}, r: ofEngine(plain), want: verdict{kind: AttemptNow, work: result.Store, note: CommonFault, stalled: true}},
		{name: "ManyStall/Paused", h: History{Stalls: Stalls{count: 19, common: true}}, r: ofEngine(plain), s: Situation{InterruptedByStall: true}, want: stalled},
		{name: "Held/Row", h: overdue, r: ofEngine(plain), s: Situation{Held: Yes}, want: stalled},
		{name: "Held/Claim", h: History{waits: 999, reportHolderAt: now.Add(-1), Stalls: overdue.Stalls}, r: locked, s: Situation{Held: Yes}, want: retried},
		{name: "Held/Table", r: locked, s: down, want: waits},
		{name: "Held/Store", h: History{waits: 20}, r: locked, s: Situation{Caller: Store}, want: givenBack, wantErr: result.ErrOutage},
		{name: "Unrecordable/DeadLetter", h: History{Plan: result.Plan{Work: result.DeadLetter}, Stalls: overdue.Stalls}, r: ofEngine(plain), want: verdict{kind: RetryHere, work: result.DeadLetter, note: Unrecordable, stalled: true}},
		{name: "Unrecordable/Store", h: History{Plan: result.Plan{Work: result.Store}, Stalls: overdue.Stalls}, r: ofEngine(plain), want: verdict{kind: RetryHere, work: result.Store, note: Unrecordable, stalled: true}},
		{name: "Full/First", r: result.Result{Kind: result.Full}, want: verdict{kind: WaitForRoom, note: InboxFull}},
		{name: "Full/NoBound", h: History{fulls: 999}, r: result.Result{Kind: result.Full}, want: verdict{kind: WaitForRoom}},
		{name: "Full/Draining", h: History{fulls: 1}, r: result.Result{Kind: result.Full}, s: draining, want: givenBack, wantErr: result.ErrDraining},
		{name: "NoHandler/AtMaxAge", r: ofHandler(handler.Permanent(handler.ErrUnknownType)), s: Situation{Stored: true, StoredFor: time.Hour}, want: verdict{kind: AttemptNow, work: result.Store, note: LeftToOthers}},
		{name: "NoHandler/OverMaxAge", r: ofHandler(handler.Permanent(handler.ErrUnknownType)), s: Situation{Stored: true, StoredFor: time.Hour + 1}, want: spent(dlq.UnknownType)},
		{name: "NoHandler/Replay", r: ofHandler(handler.Permanent(handler.ErrUnknownType)), s: Situation{Stored: true, Replay: true}, want: verdict{kind: AttemptNow, work: result.Store, note: LeftToOthers, failed: true}},
		{name: "NoHandler/ReplayAgain", h: History{Failures: result.Failures{Attempts: 2, First: now.Add(-replayTimeout)}}, r: ofHandler(handler.Permanent(handler.ErrUnknownType)), s: Situation{Stored: true, Replay: true}, want: spent(dlq.UnknownType)},
		{name: "Attempts/QuickSpent", h: History{Failures: result.Failures{Attempts: 2, First: now}}, r: ofHandler(plain), want: verdict{kind: AttemptNow, work: result.Store, note: AttemptFailed, failed: true}},
		{name: "Attempts/AllSpent", h: History{Failures: result.Failures{Attempts: 4, First: now}}, r: ofHandler(plain), want: spent(dlq.Exhausted)},
		{name: "Attempts/MaxAge", h: History{Failures: result.Failures{Attempts: 1, First: now.Add(-time.Hour)}}, r: ofHandler(plain), want: spent(dlq.Exhausted)},

		// The other kinds of results.
		{name: "Committed", r: result.Result{Kind: result.Committed, Outcome: handler.Skipped}, want: acknowledged(handler.Skipped)},
		{name: "Recorded/Duplicate", r: result.Result{Kind: result.Recorded, Outcome: handler.Processed}, want: acknowledged(handler.Duplicate)},
		{name: "Recorded/OwnCommit", h: History{inDoubt: true}, r: result.Result{Kind: result.Recorded, Outcome: handler.Processed}, want: verdict{kind: Acknowledge, outcome: handler.Processed, inDoubt: true}},
		{name: "Recorded/OtherCommit", h: History{inDoubt: true}, r: result.Result{Kind: result.Recorded, Outcome: handler.Dead}, want: verdict{kind: Acknowledge, outcome: handler.Duplicate, inDoubt: true}},
		{name: "Recorded/Mismatch", r: result.Result{Kind: result.Recorded, Outcome: handler.Processed, Differs: true}, want: verdict{kind: AttemptNow, followUp: result.RecordMismatch}},
		{name: "Recorded/Surrogate", r: result.Result{Kind: result.Recorded, Outcome: handler.Dead}, s: Situation{Surrogate: true}, want: verdict{kind: AttemptNow, followUp: result.CountCopy}},
		{name: "Recorded/SurrogateOfOtherType", r: result.Result{Kind: result.Recorded, Differs: true}, s: Situation{Surrogate: true}, want: verdict{kind: AttemptNow, followUp: result.CountCopy}},
		{name: "Recorded/PositionReused", r: result.Result{Kind: result.Recorded, Differs: true}, s: Situation{Surrogate: true, HasPosition: true}, want: verdict{kind: AttemptNow, followUp: result.RecordMismatch}},
		{name: "Distinct", h: History{inDoubt: true}, r: result.Result{Kind: result.Distinct}, want: verdict{kind: AttemptAsSibling}},
		{name: "Recorded/RowProcessed", r: result.Result{Kind: result.Recorded, Outcome: handler.Processed}, s: hasRow, want: verdict{kind: AttemptNow, followUp: result.RemoveHandled}},
		{name: "Recorded/RowSkipped", r: result.Result{Kind: result.Recorded, Outcome: handler.Skipped}, s: hasRow, want: verdict{kind: AttemptNow, followUp: result.RemoveSkipped}},
		{name: "Recorded/RowStored", r: result.Result{Kind: result.Recorded, Outcome: handler.Stored}, s: hasRow, want: stalled},
		{name: "Alias/Replaced", r: result.Result{Kind: result.Alias}, want: rerun},
		{name: "Alias/Ambiguous", r: result.Result{Kind: result.Alias, Err: result.ErrAmbiguousID}, want: verdict{kind: AttemptNow, work: result.DeadLetter, reason: dlq.AmbiguousID}},
		{name: "Behind/New", r: result.Result{Kind: result.Behind}, want: verdict{kind: AttemptNow, work: result.Store}},
		{name: "Behind/Row", r: result.Result{Kind: result.Behind}, s: hasRow, want: verdict{kind: AttemptNow, followUp: result.PutBehind}},
		{name: "TooOld/AtBound", r: result.Result{Kind: result.TooOld, Err: plain}, s: Situation{TooOldInARow: 100}, want: verdict{kind: AttemptNow, work: result.DeadLetter, reason: dlq.TooOld, note: TooOld}},
		{name: "TooOld/OverBound", r: result.Result{Kind: result.TooOld, Err: plain}, s: Situation{TooOldInARow: 101}, want: verdict{kind: Halt}},
		{name: "Gone", r: result.Result{Kind: result.Gone}, s: hasRow, want: acknowledged(handler.Stored)},
		{name: "Rejected", r: result.Result{Kind: result.Rejected, Err: result.ErrUnusableID}, want: verdict{kind: AttemptNow, work: result.DeadLetter, reason: dlq.BadID}},
		{name: "Undone", r: result.Result{Kind: result.Undone, Err: plain}, want: verdict{kind: RetryHere}},
		{name: "Repeat", r: result.Result{Kind: result.Repeat}, want: rerun},
		{name: "HandlerCommitted", r: result.Result{Kind: result.HandlerCommitted, Claim: &result.Claim{}}, want: verdict{kind: AttemptNow, work: result.DeadLetter, reason: dlq.Permanent, note: HandlerCommitted, failed: true}},
		{name: "CallersTx/Failure", r: ofEngine(pgError("40001")), s: Situation{InCallersTx: true}, want: givenBack},
		{name: "CallersTx/Alias", r: result.Result{Kind: result.Alias}, s: Situation{InCallersTx: true}, want: verdict{kind: AttemptNow}},
		{name: "CallersTx/NoProbe", r: result.Result{Kind: result.Recorded}, s: Situation{InCallersTx: true, Available: No}, want: acknowledged(handler.Duplicate)},
		{name: "Escaped", r: result.Result{Kind: result.Escaped}, want: spent(dlq.Permanent)},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			tt.s.Now = now
			a, h := decideFully(t, tt.h, tt.r, tt.s)

			require.Equal(t, tt.want, verdict{a.Kind, a.Outcome, a.Note, h.Plan.Work, h.Plan.FollowUp, h.Plan.Reason, a.Refunded, a.Failed, a.Stalled, h.inDoubt})
			attempts := tt.h.Failures.Attempts - tt.want.refunded
			if tt.want.failed {
				attempts++
			}
			require.Equal(t, attempts, h.Failures.Attempts)
			if tt.wantErr != nil {
				require.ErrorIs(t, a.Err, tt.wantErr)
			}
		})
	}
}

// Handlers that exhaust the pool fail the probe themselves. Their messages must still die.
func TestDecide_TimeoutsDuringOutagesAreBounded(t *testing.T) {
	t.Parallel()

	expired := result.Result{Kind: result.HandlerFailed, Expired: true, Err: context.DeadlineExceeded}
	var h History
	for range maxFreeTimeouts {
		_, h = decideFully(t, h, expired, Situation{Available: No})
	}
	require.Zero(t, h.Failures.Attempts)

	for range testConfig().Retry.Attempts {
		h.Plan = result.Plan{} // a stored message is handled again
		_, h = decideFully(t, h, expired, Situation{Available: No})
	}

	require.Equal(t, dlq.Exhausted, h.Plan.Reason)
}

func TestDecide_KeepsItsArguments(t *testing.T) {
	t.Parallel()

	first, second := breaker.New("invoices", breaker.Config{}), breaker.New("labels", breaker.Config{})
	r := ofHandler(second.Do(t.Context(), func(context.Context) error { return io.EOF }))
	for _, open := range []bool{false, true} { // only a new call, then also a refund
		calls := []FailedCall{{Breaker: first}, {Breaker: second}, {}} // the last is spare capacity
		before, c := slices.Clone(calls), testConfig()
		s := Situation{Breakers: map[*breaker.Breaker]Breaker{first: {Open: open}}}

		a, _ := Decide(History{Failures: result.Failures{Attempts: 2}, FailedCalls: calls[:2]}, r, s, c)

		require.True(t, a.Failed)
		require.Equal(t, before, calls)
		require.Equal(t, testConfig(), c)
		require.Equal(t, map[*breaker.Breaker]Breaker{first: {Open: open}}, s.Breakers)
	}
}

// decideFully reveals Available and Held only when the policy asks, as the engine does.
// By default the database is available and no session holds the message.
func decideFully(t *testing.T, h History, r result.Result, facts Situation) (Action, History) {
	t.Helper()
	s := facts
	s.Available, s.Held = Unchecked, Unchecked
	for {
		a, next := Decide(h, r, s, testConfig())
		switch {
		case a.Kind == Probe && s.Available == Unchecked:
			s.Available = cmp.Or(facts.Available, Yes)
		case a.Kind == FindHolder && s.Held == Unchecked:
			s.Held = cmp.Or(facts.Held, No)
		default:
			require.True(t, facts.Held == Unchecked || s.Held != Unchecked, "the policy must ask for the holder")
			return a, next
		}
		require.Equal(t, h, next, "a question does not change the history")
	}
}

func testConfig() *Config {
	return &Config{
		Retry:         Retry{Attempts: 5, Delay: time.Second, MaxDelay: time.Minute, MaxAge: time.Hour},
		QuickAttempts: 3, QuickDelay: time.Millisecond, QuickMaxDelay: time.Second, OutageMaxDelay: 5 * time.Second,
		HandlerTimeout: 30 * time.Second, Lease: 5 * time.Minute, StallAge: MinStallAge,
	}
}

func pgError(code string) error { return &pgconn.PgError{Code: code} }

func ofHandler(err error) result.Result { return wrapped(result.HandlerFailed, err) }
func ofEngine(err error) result.Result  { return wrapped(result.EngineFailed, err) }
func ofCommit(err error) result.Result  { return wrapped(result.CommitFailed, err) }

func wrapped(kind result.Kind, err error) result.Result {
	return result.Result{Kind: kind, Err: fmt.Errorf("update balance: %w", err)}
}

func acknowledged(o handler.Outcome) verdict { return verdict{kind: Acknowledge, outcome: o} }

// spent is a failed attempt that leads to a dead letter.
func spent(reason dlq.Reason) verdict {
	return verdict{kind: AttemptNow, work: result.DeadLetter, reason: reason, failed: true}
}

// A handler committed the claim itself, and a failover removed that commit. The dead letter
// then has no record to take over, so it must claim the message anew.
func TestDecide_HandlersCommitIsLost(t *testing.T) {
	t.Parallel()

	before := History{Plan: result.Plan{Work: result.DeadLetter, ClaimCommitted: true}}

	_, after := decideFully(t, before, result.Result{Kind: result.EngineFailed, Err: dedup.ErrNoRecord}, Situation{})

	require.Equal(t, result.Plan{Work: result.DeadLetter}, after.Plan)
}

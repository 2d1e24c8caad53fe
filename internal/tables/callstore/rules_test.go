package callstore_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/tables/callstore"
)

func TestJudge(t *testing.T) {
	t.Parallel()

	type (
		facts   = callstore.Facts
		change  = callstore.Change
		verdict = callstore.Verdict
	)
	const (
		running   = callstore.MessageRunning
		atSource  = callstore.MessageAtSource
		waiting   = callstore.MessageWaiting
		dead      = callstore.MessageDead
		ended     = callstore.MessageEnded
		committed = callstore.MessageCommitted
	)

	// The calls.
	var (
		started   = facts{State: callstore.Started}
		unknown   = facts{State: callstore.Unknown}
		refused   = facts{State: callstore.Failed}
		unsent    = facts{State: callstore.Ready}
		responded = facts{State: callstore.Done, HasResult: true}
		empty     = facts{State: callstore.Done}
		notKept   = facts{State: callstore.Done, NotKept: true}

		saidDone    = facts{State: callstore.Done, Resolved: true, DoneByOperator: true, Entered: true, HasResult: true}
		saidNotDone = facts{State: callstore.Failed, Resolved: true}
		saidRetry   = facts{State: callstore.Ready, Resolved: true}
		supplied    = facts{State: callstore.Done, Resolved: true, Entered: true, HasResult: true} // after notKept
		resent      = facts{State: callstore.Done, Resolved: true, HasResult: true}
		rejected    = facts{State: callstore.Unknown, Resolved: true, HasResult: true}
	)
	unused := func(f facts) facts { f.Unused = true; return f }
	inProgress := func(f facts) facts { f.InProgress = true; return f }
	withLaterCall := func(f facts) facts { f.HasLaterCall = true; return f }

	// The actions.
	var (
		done    = callstore.Action{Decision: callstore.WasDone}
		enter   = callstore.Action{Decision: callstore.WasDone, WithResult: true}
		notDone = callstore.Action{Decision: callstore.NotDone}
		retry   = callstore.Action{Decision: callstore.Retry}
		reject  = callstore.Action{Decision: callstore.NotFromProvider}
		run     = callstore.RunMessage()
	)

	// The verdicts.
	var (
		operatorsResult = verdict{Change: change{State: callstore.Done, Entered: true, DoneByOperator: true}}
		operatorsDone   = verdict{Change: change{State: callstore.Done, KeepsResult: true, Entered: true, DoneByOperator: true}}
		onlyResult      = verdict{Change: change{State: callstore.Done, Entered: true}}
		newKey          = verdict{MayActTwice: true, Change: change{State: callstore.Failed, KeepsResult: true}}
		sameKey         = verdict{MayActTwice: true, Change: change{State: callstore.Ready, KeepsResult: true}}
		becomesUnknown  = verdict{Change: change{State: callstore.Unknown, KeepsResult: true}}
	)
	no := func(r callstore.Refusal) verdict { return verdict{Refusal: r} }

	tests := []struct {
		name    string
		call    facts
		message callstore.MessageState
		action  callstore.Action
		want    verdict
	}{
		// The first decision.
		{"UnknownIsDone", unknown, dead, enter, operatorsResult},
		{"UnknownIsDoneWithoutAResult", unknown, dead, done, operatorsDone},
		{"UnknownIsNotDone", unknown, ended, notDone, newKey},
		{"UnknownAfterACommit", unknown, committed, done, operatorsDone},
		{"StartedIsRetried", started, atSource, retry, sameKey},
		{"RequestMayBeRunning", inProgress(started), dead, done, no(callstore.RefusedInProgress)},

		// An operator can change what an operator has said.
		{"ReplaceWhileDead", saidDone, dead, enter, operatorsResult},
		{"ReplaceWhileWaiting", saidDone, waiting, enter, operatorsResult},
		{"ReplaceAfterADiscard", unused(saidDone), ended, enter, operatorsResult},
		{"ReplaceAfterAConfirmedDiscard", saidDone, ended, enter, operatorsResult},
		{"ReplaceASuppliedResult", supplied, waiting, enter, onlyResult},
		{"DoneBecomesNotDone", saidDone, waiting, notDone, verdict{MayActTwice: true, Change: change{State: callstore.Failed}}},
		{"DoneBecomesRetry", unused(saidDone), ended, retry, verdict{MayActTwice: true, Change: change{State: callstore.Ready}}},
		{"NotDoneBecomesDone", saidNotDone, waiting, enter, operatorsResult},
		{"NotDoneBecomesRetry", saidNotDone, dead, retry, sameKey},
		{"RetryBecomesDone", saidRetry, ended, done, operatorsDone},
		{"RetryBecomesNotDone", saidRetry, atSource, notDone, newKey},
		{"RetryBecomesDoneBesideALaterCall", withLaterCall(saidRetry), dead, enter, operatorsResult},
		{"SameDone", saidDone, dead, done, no(callstore.RefusedSame)},
		{"SameRetry", saidRetry, dead, retry, no(callstore.RefusedSame)},

		// That ends when Semel has acted on it.
		{"ReplaceWhileRunning", saidDone, running, enter, no(callstore.RefusedRunning)},
		{"ReplaceWhileAtTheSource", saidDone, atSource, enter, no(callstore.RefusedAtSource)},
		{"ReplaceAfterTheCommit", saidDone, committed, enter, no(callstore.RefusedCommitted)},
		{"ReplaceAfterACommitWithoutTheResult", unused(saidDone), committed, enter, operatorsResult},
		{"ReplaceAfterALaterCall", withLaterCall(saidDone), dead, enter, no(callstore.RefusedLaterCall)},
		{"NotDoneAfterALaterCall", withLaterCall(saidDone), dead, notDone, no(callstore.RefusedLaterCall)},
		{"DoneWhileRunning", saidRetry, running, done, no(callstore.RefusedRunning)},
		{"DoneDuringTheResend", inProgress(saidRetry), waiting, done, no(callstore.RefusedInProgress)},
		{"ReplaceAfterTheResend", resent, dead, enter, no(callstore.RefusedConfirmed)},

		// What the provider has said stands.
		{"ResponseIsNotReplaced", responded, dead, enter, no(callstore.RefusedConfirmed)},
		{"ResponseIsNotDenied", unused(responded), ended, notDone, no(callstore.RefusedConfirmed)},
		{"ResponseIsNotRetried", responded, dead, retry, no(callstore.RefusedConfirmed)},
		{"SuppliedResultKeepsTheOutcome", supplied, dead, notDone, no(callstore.RefusedConfirmed)},
		{"RefusalStands", refused, dead, done, no(callstore.RefusedNoEffect)},
		{"UnsentIsNotDone", unsent, waiting, done, no(callstore.RefusedNoEffect)},
		{"EmptyResultIsAdded", empty, dead, enter, onlyResult},
		{"LostResultIsAdded", notKept, atSource, enter, onlyResult},
		{"LostResultIsLeftOut", notKept, dead, done, verdict{Change: change{State: callstore.Done, KeepsResult: true, Entered: true}}},
		{"UnusedIsConfirmed", unused(responded), ended, done, verdict{Change: change{State: callstore.Done, KeepsResult: true, OnlyConfirms: true}}},
		{"ConfirmedStaysTheOperators", unused(saidDone), ended, done, verdict{Change: change{
			State: callstore.Done, KeepsResult: true, Entered: true, DoneByOperator: true, OnlyConfirms: true,
		}}},

		// The exception is a response that did not come from the provider.
		{"Reject", responded, dead, reject, becomesUnknown},
		{"RejectALostResult", notKept, dead, reject, becomesUnknown},
		{"RejectWhileWaiting", responded, waiting, reject, no(callstore.RefusedNotDead)},
		{"RejectAfterADiscard", unused(responded), ended, reject, no(callstore.RefusedNotDead)},
		{"RejectAnUnknownCall", unknown, dead, reject, no(callstore.RefusedNotDone)},
		{"RejectAnOperatorsResult", saidDone, dead, reject, no(callstore.RefusedOperators)},
		{"RejectAnOperatorsResultThatIsFinal", withLaterCall(saidDone), dead, reject, becomesUnknown},
		{"RejectedOutlastsNotDone", rejected, dead, notDone, newKey},
		{"RejectionIsTakenBack", rejected, dead, done, operatorsDone},

		// A replay needs a confirmation only if it sends a request on an operator's word.
		{"RunAfterNotDone", saidNotDone, ended, run, verdict{MayActTwice: true}},
		{"RunAfterRetry", saidRetry, dead, run, verdict{MayActTwice: true}},
		{"RunAfterDone", saidDone, dead, run, verdict{}},
		{"RunAfterARefusal", refused, dead, run, verdict{}},
		{"RunAfterARejection", rejected, dead, run, verdict{}},
		{"RunStarted", started, dead, run, verdict{}},
		{"RunUnsent", unsent, dead, run, verdict{}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			tt.call.Message = tt.message

			require.Equal(t, tt.want, callstore.Judge(tt.call, tt.action))
		})
	}
}

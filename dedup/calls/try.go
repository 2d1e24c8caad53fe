package calls

import (
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// try is the state of one invocation of Do.
type try struct {
	call       Call
	opts       Options
	consumerID int32
	text       pgtype.Text // the producer's message id, as it is stored
	keyHash    int64       // the hash of the message's key
	owner      pgtype.UUID // a random id of this try, as the holder of the lease
	epoch      int64       // grows each time that the lease is taken
	lease      time.Duration

	// condition is nil unless the call is that of [StepIf].
	condition condition

	// began is read before the latest statement that sets the lease. So the lease outlasts began + lease.
	began time.Time

	// now is the database's time when the try asked for the lease.
	now time.Time

	// server is the database server that answered the latest statement on the call. The try waits for that
	// server's synchronous standby, if it has one.
	server durable.Server

	// taken reports that the try got the lease, and fresh that it also inserted the row.
	taken, fresh bool

	// wasAbandoned reports that the try before this one has not released its lease.
	wasAbandoned bool

	// before is the state in which the try has found the call, or Ready for a new call. intent is its state
	// after the try has committed the intent to send, and zero until then. See [try.row].
	before, intent rowState

	// isOver reports that the try's request has a final answer, so that it can no longer be running.
	isOver bool

	// stored is the recorded result. It is used if the try did not get the lease.
	stored stored

	// lastError is the error of the last request, unless the outcome contains it already: see [outcome.withLastError].
	lastError string

	// notDone reports that [Options.WasItDone] answered No in this try.
	notDone bool

	// ranUserCode reports that the try has run the call's function or [Options.WasItDone].
	ranUserCode bool

	// answered reports that the call's error holds an answer of the provider, and errorBody is its body.
	answered  bool
	errorBody []byte

	// admission is set once the try runs the call's function.
	admission *admission

	// callErr is the error of that function.
	callErr error

	// held reports that the lease must still be released.
	held bool

	outcome outcome
}

// intendsAtOnce reports whether a new row gets the intent to send. Otherwise the try first has to ask the
// provider, or its condition.
func (t *try) intendsAtOnce() bool { return !t.opts.AskFirst && t.condition == nil }

// rowState is the state of a call's row. The times keep their database type so
// that they are written back unchanged.
type rowState struct {
	state     callstore.State
	sentFirst pgtype.Timestamptz
	deadline  pgtype.Timestamptz
}

// neverSent reports whether no request was sent under the current key.
func (s rowState) neverSent() bool { return s.state == callstore.Ready && !s.sentFirst.Valid }

// isUnresolved reports whether a request under the current key may have had an effect. An operator's decision
// to retry does not resolve such a request.
func (s rowState) isUnresolved() bool { return !s.neverSent() && s.state != callstore.Failed }

// outcome is the end of a try: the state that [Ledger.settle] writes to the row, and the results of Do.
type outcome struct {
	state callstore.State

	// result is set if state is Done. recorded reports that the ledger holds it already.
	result   []byte
	recorded bool

	// err is the error for the caller.
	err error

	// reason is the error to record, without the name of the call. If it is nil, err is recorded.
	reason error

	// unsent takes the try's intent back.
	unsent bool

	// keepLease leaves the row as it is until its lease expires.
	keepLease bool
}

// row returns the state of the call as the try knows it so far. The release of the lease writes it, with the
// state of the outcome if the try has reached one.
func (t *try) row() rowState {
	switch {
	case t.intent.state == 0:
		return t.before
	case t.outcome.unsent:
		return t.withoutIntent()
	}
	s := t.intent
	if t.isOver {
		// The ledger may ask the provider only after the deadline. If each answered repeat extended it, the
		// ledger would never ask.
		s.deadline = t.before.deadline
	}
	if t.outcome.state != callstore.Failed && t.lackedKey() {
		s.sentFirst = pgtype.Timestamptz{} // forbids a repeat: see [try.lackedKey]
	}
	return s
}

// withoutIntent returns the state of the call if this try takes its intent back.
func (t *try) withoutIntent() rowState {
	if t.before.state == callstore.Failed { // the try has begun a new generation, whose key was never sent
		return rowState{state: callstore.Ready, deadline: t.before.deadline}
	}
	return t.before
}

// notSent returns the outcome of a try that has changed nothing at the provider.
func (t *try) notSent(err error) outcome {
	return outcome{state: t.withoutIntent().state, err: err, unsent: true}
}

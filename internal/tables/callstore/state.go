package callstore

// State is the state of a call in the ledger.
type State int16

// The states. The numbers are stored; they never change.
const (
	// Started: the call was sent or is about to be sent, and has no outcome yet.
	Started State = 1
	// Done: the provider has performed the call.
	Done State = 2
	// Failed: the provider or an operator reported that the call was not done. A
	// retry of the message makes the call under a new key.
	Failed State = 3
	// Unknown: the ledger cannot determine the outcome. An operator must resolve
	// it. A [Store] also reports this for a started call whose message will not run again.
	// A done call becomes Unknown if its message ends without its effect. It keeps its result.
	Unknown State = 4
	// Ready: the call may be made under its current key, because nothing was sent
	// or an operator requested a retry.
	Ready State = 5
)

var stateNames = [...]string{Started: "started", Done: "done", Failed: "failed", Unknown: "unknown", Ready: "ready"}

// String returns the name of the state as used in SQL, logs and metrics.
func (s State) String() string {
	if s > 0 && int(s) < len(stateNames) {
		return stateNames[s]
	}
	return "no state"
}

package replication

import "sync/atomic"

// confirmable finds the position in PostgreSQL's log that a [session] may confirm to the server. The server
// may then remove the WAL before that position.
//
// With a synchronous standby, PostgreSQL first writes a commit to the log, and then waits until the standby
// confirms that position. During the wait, the transaction still counts as open. If
// synchronous_standby_names changes to "*", the server counts the relay as a synchronous standby at once,
// and uses its last confirmation. The waiting commit could then succeed although no real standby has it.
// So the relay must never confirm the position of a commit that still waits.
//
// The session therefore notes which transactions were open when it received a position, and
// confirms that position only after they have ended. An open transaction retains its WAL anyway.
// Without synchronous standbys no commit waits, so the position is safe after the next probe. A probe is
// the session's periodic query of the server, see [session.probe].
type confirmable struct {
	// position may be confirmed. Only this field is safe for concurrent use.
	position atomic.Uint64

	// candidate becomes the position when all transactions below nextXID have ended.
	candidate uint64
	nextXID   int64
}

// advance takes the result of a probe, and a position that was received before that probe. If the
// candidate is safe now, it may be confirmed, and received becomes the next candidate.
func (s *confirmable) advance(received uint64, now probeResult) {
	// A commit before the candidate may still wait if the server has synchronous standbys, and a transaction
	// that began before the candidate's probe is still open.
	mayWait := now.standbys != "" && now.oldestXID < s.nextXID
	if mayWait {
		return
	}
	s.position.Store(s.candidate)
	s.candidate, s.nextXID = received, now.nextXID
}

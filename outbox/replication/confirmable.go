package replication

import "sync/atomic"

// confirmable finds the positions that a session may confirm.
//
// The server can begin to count the relay as a synchronous standby at any moment, and
// then uses its last confirmation. So the relay confirms no commit that may still wait
// for a standby. Such a commit is already in the log, but its transaction has not ended.
//
// A position is therefore settled once all transactions have ended that had an id when
// the position was received. An open transaction retains its WAL anyway. Without
// synchronous standbys no commit waits, so the next probe settles the position.
type confirmable struct {
	// position is settled. Only this field is safe for concurrent use.
	position atomic.Uint64

	// candidate is settled when all transactions below nextXID have ended.
	candidate uint64
	nextXID   int64
}

// advance takes the result of a probe, and a position that was received before that probe.
func (s *confirmable) advance(received uint64, now probeResult) {
	mayWait := now.standbys != "" && now.oldestXID < s.nextXID
	if mayWait {
		return
	}
	s.position.Store(s.candidate)
	s.candidate, s.nextXID = received, now.nextXID
}

package relaymodel_test

import "time"

// history is everything that a seed decides.
type history struct {
	settings settings
	steps    []step
}

// settings hold for a whole history. The fields are exported so that they print well.
type settings struct {
	Relays        int
	Replication   bool
	Delete        bool
	Batch, Window int

	// Ordered and AtOnce describe the publisher.
	Ordered bool
	AtOnce  int

	// RabbitMQ is set if the messages go on to a real broker, see rabbitmq_test.go.
	RabbitMQ bool

	// Mistyped is set if the history begins beside a relay with a typo in its destination, see mistyped_test.go.
	Mistyped bool

	// Latency is the longest delay of a relay's statement. It lets writers commit in the middle of a poll.
	Latency time.Duration
}

// aggregate names the events that have an order among each other.
type aggregate struct{ kind, id string }

// step is one action, with the fields that this action uses.
type step struct {
	do action

	writer     int
	aggregates []aggregate // aggregates has an entry for each event to write.
	results    []result
	relay      int
	lease      int // lease is the first shard of a lease.

	// pause follows the step. It varies the timing, and no check depends on it.
	pause time.Duration
}

type action int

const (
	writeAndCommit action = iota // a short transaction

	// These actions belong to a writer whose transaction stays open in between.
	begin
	write
	commit
	rollBack
	setSavepoint
	releaseSavepoint
	rollBackSavepoint

	scriptResults // the broker gives these results to its next messages
	takeLease     // a stranger takes a lease, see lease_test.go
	returnLeases
	freeze // a relay stands still until thaw, which waits for the loss of its leases
	thaw
	restart

	checkTable // the checker compares the table with the confirmations
	settle     // the relays finish their backlog, while open writers stay open

	actionCount
)

// result is the publisher's answer for one message.
type result int

const (
	confirmed     result = iota
	confirmedLate        // after the attempt's timeout
	refused
	refusedForGood
	throttled
	unavailable
	brokerDown
	paused
	timedOut
	cancelled
	omitted // the list of results ends before this message

	resultCount
)

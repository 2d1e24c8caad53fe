// Package campaign kills consumers and checks the outcome of their messages.
//
// A campaign has one group for each broker and crash point. A group has a queue
// or topic, a schema, and one or two child processes. In each round, the
// children are armed and messages are sent until a child holds one at the
// point. That child gets SIGKILL and is replaced. Every counted kill therefore
// has a message in flight at the named point.
//
// More messages follow, and the round ends when all are settled. The inbox and
// the attempt journal must be empty too. Otherwise a message could be in
// progress during three kills, and the campaign itself would make it a dead
// letter.
//
// The inbox points are stored, behind, parked, mid-replay, mid-release and
// worker-500. There, consumers use strict ordering. Some messages fail
// randomly, and others fail until they are fixed. A simulated operator replays
// and discards dead letters during the kills. An inbox point names an operation
// on the held message. The moment of the kill, before or after the commit, is
// random.
//
// Each wave also sets, moves and cancels timers, which become due during later rounds.
//
// With the pseudo-broker "calls", messages are stored directly. Each creates an
// invoice at a provider process (package provider), which injects all its
// faults, including crashes. Clients are killed at each point of a call, or
// stopped until another client takes over. Invoices are counted in the
// provider's own file. The clients share a rate limit, their tokens are revoked,
// and some orders are cancelled before or during their call. The pseudo-broker
// "typed-calls" does the same with clients that use the packages provider and jobs.
//
// With the pseudo-broker "archive", processes purge old published events. They
// are killed at each point between the commit of a batch and the deletion of
// its rows. At each kill, every event must be in the table or in a readable
// archive object. At the end, it must be in exactly one.
//
// Finally the group's tables are compared with the sent messages, to count
// lost, doubled and reordered ones. The effects table has no unique key on the
// message, so duplicates stay visible.
//
// # Files
//
// supervisor.go starts, replaces and stops the children of every scenario. The
// scenarios are in group.go (consumers), clients.go, archivers.go and fleet.go
// (relays). flapping.go kills no process. revision.go builds an older version.
package campaign

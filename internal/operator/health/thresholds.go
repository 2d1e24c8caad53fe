package health

import (
	"time"
)

// These are all thresholds. The package comment lists them for operators.
const (
	// failingAfter is how long messages or events may fail before they need a person. An alert must fire within
	// 5 minutes, so this leaves 2 for the monitoring system. The SQL in states/only_waits.sql, of package
	// sqlfiles, repeats the value.
	failingAfter = 3 * time.Minute

	// Retrying will not fix a panic. So a consumer needs a person at once if its handler has panicked on
	// panicsAtLeast messages, and no message has succeeded since.
	panicsAtLeast = 3

	// A failure counts as repeated if its message has failed repeatedAttempts times, or has failed again at
	// least repeatedAfter after the first time. A message gets its first attempts quickly, in memory, and one
	// short fault can fail them all. So the default quick attempts reach neither limit.
	repeatedAttempts = 4
	repeatedAfter    = time.Minute

	// Failures that have not repeated still count if they hit one in failingShare messages, and add up to
	// failingAttempts attempts. This rule finds a bad deploy whose retries have long delays.
	failingShare    = 20
	failingAttempts = 3

	// A minute fails if it has more than streakRatio failed attempts for each handled message.
	// A streak needs streakMinutes such minutes, with streakAttempts failed attempts in all. This rule finds
	// failing messages that are never stored in the inbox.
	streakRatio    = 4
	streakMinutes  = 3
	streakAttempts = 10

	// allFailAfter is how long every message must fail before the views say so. That alone raises no alert.
	allFailAfter = time.Minute

	// stoppedAfter is how long a consumer may be absent, as in a deploy.
	stoppedAfter = 2 * time.Minute

	// lateAfter is how long a ready message or an event may wait while its process runs.
	lateAfter = 5 * time.Minute

	// A consumer lags if lagAtLeast messages have waited in its broker for lagAfter, and the backlog
	// has not shrunk. A smaller count may consist of Kafka's transaction markers.
	lagAfter   = 15 * time.Minute
	lagAtLeast = 1000

	// relayGrace is how long an event may wait without a relay.
	relayGrace = 30 * time.Second

	// outageAfter is how long an outage may last. Outages with at most outageGap between them count as one.
	outageAfter = 5 * time.Minute
	outageGap   = time.Minute

	// heldAfter is how long a message may wait in a backlog. A burst at a rate limit takes time, and
	// needs no person. An open breaker is also an outage, and so is reported sooner.
	heldAfter = time.Hour

	// pacedAfter is how long a message may wait in a backlog that advances at its MaxRate. A nightly run can
	// take hours.
	pacedAfter = 24 * time.Hour

	// forgottenAfter is how long an operator's pause may last.
	forgottenAfter = time.Hour

	// A consumer receives a storm of duplicates at this many a minute, if they are also a
	// fifth of its messages.
	stormPerMinute = 60
	stormShare     = 5

	// An [Alarm] counts the messages that meet one condition, such as a skipped type. If no message has
	// succeeded since they began, silentFew or silentMany of them need a person: [State.isSilence] says which.
	// If the messages span silentSpan, they count as a lasting condition, and not as a single burst.
	silentFew  = 3
	silentMany = 10
	silentSpan = 2 * time.Minute

	// [State.isSilence] uses these two for a condition that a healthy consumer may meet all day. The condition
	// still counts as new if it has occurred beside successes for less than newFor. A faulty change, such as a
	// deploy, does not reach all partitions and replicas at the same moment, so some successes may follow it.
	// Successes count as steady if they have lasted for steadyAfter.
	newFor      = time.Minute
	steadyAfter = time.Hour

	// unwatchedAfter is how long the detection of lost commits, or the check of a schedule's timer, may fail.
	unwatchedAfter = 2 * time.Minute

	// While a lasting condition holds, its process records the [Alarm] again every 10 seconds, which is three
	// times in repeatedWithin. After that long without a record, the condition counts as ended.
	repeatedWithin = 35 * time.Second

	// standstillFor replaces repeatedWithin for a serial consumer that waits behind a failing message. It is
	// longer, because the consumer records that alarm only between attempts.
	standstillFor = time.Minute

	// currentFor is the age up to which a count still describes the present. The age of a minute's counts is
	// measured from the start of that minute.
	currentFor = 2 * time.Minute

	// oldSnapshotAfter is how long a database snapshot, such as that of a backup, may stay open.
	oldSnapshotAfter = 2 * time.Hour

	// wraparoundAge is about half of the age at which the server refuses writes. By default,
	// autovacuum keeps a database near a fifth of it.
	wraparoundAge = 1_000_000_000

	// lookBack is how far back the counts, outages and alarms are read.
	lookBack = time.Hour
)

package backlogmodel_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

// A breaker opens at its third failure, or at its fifth 401. The earlier ones count against their messages.
const (
	failuresWhileClosed = 2
	refusalsWhileClosed = 4
)

// checker holds the counts of both sides. Each of its tolerances is a method.
type checker struct {
	history
	memory, backlogs counts
}

// compare plays a history, and reports each promise that the side with backlogs has broken.
func compare(t *testing.T, h history) (memory, backlogs counts) {
	memory, backlogs = play(t, h)
	for _, c := range []counts{memory, backlogs} {
		require.Equal(t, c.Sent, c.Effects+c.Dead, "PROMISE BROKEN: each message has an effect or a dead letter")
		require.Zero(t, c.Doubled, "PROMISE BROKEN: doubled effects")
	}
	atMost := func(what string, got, limit int) {
		if got > limit {
			t.Errorf("PROMISE BROKEN: %s: %d, want at most %d", what, got, limit)
		}
	}
	c := checker{history: h, memory: memory, backlogs: backlogs}
	atMost("overtaken without a failure", backlogs.OvertakenUnfailed, 0)
	atMost("overtaken messages", backlogs.Overtaken, c.maxOvertaken())
	if !h.hidesCause() && !h.inheritsStoredReply() {
		atMost("messages that lost their place in a backlog", backlogs.HeldThenFailed, 0)
	}
	atMost("failed attempts", backlogs.Attempts, c.maxAttempts())
	atMost("dead letters", backlogs.Dead, c.maxDead())
	atMost("repeated requests", backlogs.Repeated, c.maxRepeated())
	atMost("repeats without a refusal", backlogs.Needless, c.maxNeedless())
	atMost("stored messages of healthy keys", backlogs.HealthyStored, 0)
	atMost("undone batches", backlogs.Undone, c.maxUndone())
	atMost("messages stored after the recovery", backlogs.LateStored, c.maxLateStored())
	if least := c.minBatched(); backlogs.Batched < least {
		t.Errorf("PROMISE BROKEN: messages in batches after the recovery: %d, want at least %d", backlogs.Batched, least)
	}
	return memory, backlogs
}

// notClearlyMore is the limit for a count that depends on scheduling. Backoffs are random, so two
// runs in memory differ too, but by less than a factor of two. A small count can also differ by the
// messages that run when the episode begins and ends, which is two for each worker.
func (c checker) notClearlyMore(inMemory int) int { return 2*inMemory + 2*c.Replicas*c.Workers }

// rejectedRuns allows for an open breaker, which rejects requests at once. Within one open period, one
// side may run the first message of every troubled key, while the other gets no processor.
// A rate limit needs no such allowance: in memory, its requests wait in their workers.
func (c checker) rejectedRuns() int {
	switch {
	case c.isRateLimit():
		return 0
	case c.hidesCause():
		return quickAttempts * c.troubledKeys()
	default:
		return c.troubledKeys()
	}
}

// runsBeforeTrials allows for spare replicas that empty a backlog before the breaker of a partition's replica
// has closed. The next message of each key then runs there once, and is rejected. Trials get half of the
// workers and no preference (ADR 32), so each round of them may wait behind a message of every key.
func (c checker) runsBeforeTrials() int {
	if c.isRateLimit() || c.Replicas == c.Partitions {
		return 0
	}
	atOnce := max(c.Workers/2, 1)
	return (c.Troubled + atOnce - 1) / atOnce * c.troubledKeys()
}

// chanceRepeats allows for the mails of those runs, and for undone batches. A batch repeats the
// requests of the messages before its failure, and it may hold a message of every key.
func (c checker) chanceRepeats() (n int) {
	if c.SendsMail {
		n += c.rejectedRuns() + c.runsBeforeTrials()
	}
	if c.MaxBatch > 1 {
		n += c.Keys * c.requestsPerMessage()
	}
	return n
}

// maxOvertaken is zero, because a held message has not failed. Where messages also fail in memory,
// chance decides how many of those are overtaken. So the limit is the failures that maxAttempts allows.
// The counted attempts may be fewer, because those of an overtaken message can still be refunded.
func (c checker) maxOvertaken() int {
	if c.hidesCause() || c.suspectsStoredReply() {
		return c.maxAttempts() / quickAttempts
	}
	return 0
}

func (c checker) maxAttempts() int {
	switch {
	case c.hidesCause():
		return c.notClearlyMore(c.memory.Attempts) + c.rejectedRuns()
	case c.suspectsStoredReply(): // by chance, the first messages use their quick attempts before the breaker opens
		return c.notClearlyMore(c.memory.Attempts) + quickAttempts*failuresWhileClosed*c.Troubled*c.Partitions
	case c.isRateLimit():
		return 0
	case c.Status == http.StatusUnauthorized: // each dead letter has used one
		return c.maxDead()
	default: // the episode can end before a breaker opens, and its failures are then not refunded
		return c.memory.Attempts + failuresWhileClosed*c.Troubled*c.Replicas
	}
}

// maxDead allows the 401s that open the breakers of the replicas with a partition. The side in
// memory can have fewer by chance. Its spare replicas make no request, so they must add none here.
func (c checker) maxDead() int {
	if c.Status != http.StatusUnauthorized {
		return c.memory.Dead
	}
	return max(c.memory.Dead, refusalsWhileClosed*c.Troubled*c.Partitions)
}

// maxRepeated also allows for the spare replicas. Each tests the provider on its own, so it may be
// refused as often as a replica in memory, and the requests of those messages are repeated.
func (c checker) maxRepeated() int {
	trials := c.memory.Refused * (c.Replicas - c.Partitions) / c.Partitions
	return c.notClearlyMore(c.memory.Repeated) + c.chanceRepeats() + trials*c.requestsPerMessage()
}

// maxNeedless has a limit of its own, because the refusals of a long episode would hide these repeats.
func (c checker) maxNeedless() int { return c.notClearlyMore(c.memory.Needless) + c.chanceRepeats() }

// maxUndone protects the healthy keys, whose messages run again after each undone batch, and then
// in smaller ones. Only a request shows that a key is held, so each troubled key may undo one more.
func (c checker) maxUndone() int { return c.notClearlyMore(c.memory.Undone) + c.troubledKeys() }

// maxLateStored lets messages join a backlog while it drains, so that other keys go on. If one joins
// for every two that leave, as on a half-busy consumer, their total is the backlog's first length.
// A further quarter of the late messages allows for a backlog, which arrives faster than that.
// Behind a slow backlog, all messages may join once they have waited, so that their source goes on.
func (c checker) maxLateStored() int {
	limit := c.memory.LateStored + c.backlogs.Lag + c.backlogs.Late/4
	if c.MayDrainSlowly && c.lateMessagesWaited() {
		limit += c.backlogs.StoredAfterWait
	}
	return limit
}

// lateMessagesWaited tells a slow backlog from slow storing, which also goes on after the wait.
// It allows a tenth of the messages to be stored before their replica sees the backlog advance.
func (c checker) lateMessagesWaited() bool {
	return c.backlogs.LateStored-c.backlogs.StoredAfterWait <= c.backlogs.Late/10
}

// minBatched is a quarter of the count in memory, because each undone batch halves the size, and two
// more of them are chance. The messages that waited at the recovery may leave their backlog one by one.
// Without a late backlog, free workers take most messages alone on both sides.
func (c checker) minBatched() int {
	if c.LateBacklog == 0 {
		return 0
	}
	return (c.memory.Batched - c.memory.Lag) / 4
}

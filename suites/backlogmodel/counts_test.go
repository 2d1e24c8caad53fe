package backlogmodel_test

import (
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// drainWait is how long new messages wait for a draining backlog before they may join it.
// The guide to accounts states it under "After a recovery".
const drainWait = 2 * time.Second

// counts is all that the checker knows of a side.
type counts struct {
	Sent, Effects, Doubled, Dead int

	// Overtaken counts the effects after that of a later message of their key.
	// OvertakenUnfailed counts those of them whose message was never stored for a retry.
	Overtaken, OvertakenUnfailed int

	// HeldThenFailed counts the messages that left a backlog because they had used up their quick attempts.
	HeldThenFailed int

	// Attempts counts the failed attempts that were not refunded.
	Attempts int

	// Refused counts the requests that met the episode. Repeated counts those that their host had seen before.
	Refused, Repeated int

	// Needless counts the repeats that no refusal explains, such as a mail before a request that was held back.
	Needless int

	// HealthyStored counts the messages of healthy accounts that went into the inbox.
	HealthyStored int

	// Undone counts the batches that were rolled back.
	Undone int

	// Unfinished counts the messages without an effect or a dead letter. Lag is that count at the recovery.
	Unfinished, Lag int

	// Late counts the messages that were published after their replica had seen their account recover.
	// LateStored counts those of them that went into the inbox.
	Late, LateStored int

	// StoredAfterWait counts those of LateStored that were stored after their partition had waited for drainWait.
	StoredAfterWait int

	// Batched counts the messages in batches. After the recovery, it counts from there.
	Batched int
}

func (s *side) count() counts {
	c := counts{
		Sent:            s.journal.count(func(entry) bool { return true }),
		HealthyStored:   s.journal.count(func(e entry) bool { return e.isHealthy && e.wasStored }),
		HeldThenFailed:  s.journal.count(func(e entry) bool { return e.wasHeld && e.hasFailed }),
		Unfinished:      s.unfinished(),
		Lag:             s.atRecovery.Unfinished,
		Late:            s.journal.count(func(e entry) bool { return e.isLate }),
		LateStored:      s.journal.count(func(e entry) bool { return e.isLate && e.wasStored }),
		StoredAfterWait: s.storedAfterWait(),
	}
	c.Refused, c.Repeated = s.provider.totals()
	c.Needless = max(0, c.Repeated-c.Refused*s.history.requestsPerMessage())
	for _, in := range s.replicas {
		stats := in.Stats()
		c.Dead += int(stats.Dead)
		c.Attempts += int(stats.FailedAttempts)
		c.Undone += int(stats.BatchesUndone)
		c.Batched += int(stats.Batched)
	}
	c.Batched -= s.atRecovery.Batched
	s.countEffects(&c)
	return c
}

func (s *side) unfinished() int {
	return s.journal.count(func(e entry) bool { return !e.hasEnded })
}

// storedAfterWait starts the clock of each partition when its replica sees the recovery, because a slow machine
// can delay that by seconds. The wait may begin one hold earlier, if another replica drains the backlog first.
func (s *side) storedAfterWait() int {
	recoveredAt := s.provider.recoveries()
	return s.journal.count(func(e entry) bool {
		waitBegan := recoveredAt[s.history.partition(e.key)].Add(-hold)
		return e.isLate && e.storedAt.After(waitBegan.Add(drainWait))
	})
}

func (s *side) countEffects(c *counts) {
	rows, err := s.db.Pool.Query(s.t.Context(), `SELECT message_id FROM effects ORDER BY seq`)
	require.NoError(s.t, err)
	ids, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(s.t, err)
	seen, newest := map[string]bool{}, make([]int, s.history.Keys)
	for _, id := range ids {
		e := s.journal.entry(id)
		if e.number < newest[e.key] {
			c.Overtaken++
			if !e.hasFailed {
				c.OvertakenUnfailed++
			}
		}
		seen[id], newest[e.key] = true, max(newest[e.key], e.number)
	}
	c.Effects, c.Doubled = len(seen), len(ids)-len(seen)
}

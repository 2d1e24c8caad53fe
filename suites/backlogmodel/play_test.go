package backlogmodel_test

import (
	"flag"
	"testing"
	"time"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
)

var controlFlag = flag.Bool("control", false, "give both sides HeldInMemory, so that each failure is a false alarm")

const (
	// A round has stepsPerRound steps. Each is a sleep of stepSleep and one commit.
	stepsPerRound = 4
	stepSleep     = 22 * time.Millisecond
)

// world plays a history on both sides in step. So their episodes have the same length,
// and they meet the same load of the machine.
type world struct {
	t                *testing.T
	history          history
	memory, backlogs *side
}

// play returns the counts of the side with HeldInMemory, and of the side with the default.
func play(t *testing.T, h history) (memory, backlogs counts) {
	held := inbox.HeldAuto
	if *controlFlag {
		held = inbox.HeldInMemory
	}
	w := &world{t: t, history: h, memory: newSide(t, h, inbox.HeldInMemory), backlogs: newSide(t, h, held)}
	defer func() { // also after a wait has failed
		t.Logf("\nhistory: %+v\nmemory:  %+v\nlines:   %+v", h, w.memory.count(), w.backlogs.count())
	}()
	w.playEpisode()
	w.playRecovery()
	w.onBoth((*side).stop)
	return w.memory.count(), w.backlogs.count()
}

func (w *world) playEpisode() {
	h := w.history
	w.onBoth(func(s *side) { s.scaleTo(h.Partitions) })
	w.onBoth(func(s *side) { s.send(h.Backlog + h.PerRound) })
	w.onBoth(func(s *side) {
		testkit.Await(w.t, "the first refusal", func() bool {
			refused, _ := s.provider.totals()
			return refused > 0
		})
	})
	for round := range h.EpisodeRounds {
		// A process looks for the backlogs of others when it starts, and then only after seconds.
		if round == h.EpisodeRounds/2 {
			w.onBoth(func(s *side) { s.scaleTo(h.Replicas) })
		}
		w.playRound()
		w.awaitHealthyKeys(2 * h.PerRound) // the next round may overlap the last two
	}
	w.awaitHealthyKeys(0)
}

// awaitHealthyKeys prolongs the episode until at most lag healthy messages are unfinished.
// It proves that they need no recovery. The checker counts the work that could make them slow.
func (w *world) awaitHealthyKeys(lag int) {
	if w.backlogs.held == inbox.HeldInMemory || w.history.waitsInWorkers() {
		return
	}
	testkit.AwaitCount(w.t, "PROMISE BROKEN: unfinished messages of healthy keys", lag, func() int {
		return max(lag, w.backlogs.journal.count(func(e entry) bool { return e.isHealthy && !e.hasEnded }))
	})
}

func (w *world) playRecovery() {
	w.onBoth((*side).endEpisode)
	for range w.history.LaterRounds {
		w.playRound()
	}
	w.onBoth(func(s *side) { s.sendLateBacklog(func(int) bool { return true }) })
	w.onBoth(func(s *side) { testkit.AwaitCount(w.t, "PROMISE BROKEN: unfinished messages", 0, s.unfinished) })
}

// playRound sends the traffic of one round, which takes about 100 ms. Its commits slow the
// traffic down when a busy machine slows the consumers down.
func (w *world) playRound() {
	w.onBoth(func(s *side) { s.send(w.history.PerRound) })
	for range stepsPerRound {
		time.Sleep(stepSleep)
		w.memory.db.Exec(w.t, `UPDATE balances SET amount = amount + 1`)
		w.onBoth(func(s *side) { s.sendLateBacklog(s.provider.serves) })
	}
}

func (w *world) onBoth(do func(*side)) {
	do(w.memory)
	do(w.backlogs)
}

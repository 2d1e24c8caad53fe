package inboxmodel_test

import (
	"slices"
	"sync"
	"time"
)

const (
	// shrinkTime bounds the search for a shorter history.
	shrinkTime = time.Minute

	// idleRounds is the number of rounds without a gain that end the search. One is not enough,
	// because a history may fail only in some of its runs.
	idleRounds = 4
)

// shrink removes parts of a history as long as it still breaks the same promise.
func (th *theatre) shrink(h history, v verdict) (history, verdict) {
	end := time.Now().Add(shrinkTime)
	for size, idle := max(len(h.Steps)/3, 1), 0; idle < idleRounds; size = max(size/2, 1) {
		if size == 1 {
			idle++
		}
		for tried := 0; tried < len(h.smaller(size)) && time.Now().Before(end); {
			candidates := h.smaller(size)[tried:]
			candidates = candidates[:min(len(candidates), stageCount)]
			i, again := th.firstBreaking(candidates, v.Broken)
			tried += i
			if i < len(candidates) {
				h, v, idle = candidates[i], again, 0
			}
		}
	}
	return h, v
}

// firstBreaking plays all candidates at once. It returns the index and the verdict of the
// first that breaks the promise, or their number.
func (th *theatre) firstBreaking(candidates []history, promise string) (int, verdict) {
	verdicts := make([]verdict, len(candidates))
	var players sync.WaitGroup
	for i, h := range candidates {
		players.Go(func() { verdicts[i] = th.play(h) })
	}
	players.Wait()
	for i, v := range verdicts {
		if v.Broken == promise {
			return i, v
		}
	}
	return len(candidates), verdict{}
}

// smaller returns the histories that lack size steps in a row, one setting, or some
// messages of a step.
func (h history) smaller(size int) (candidates []history) {
	for from := 0; from < len(h.Steps); from += size {
		steps := slices.Delete(slices.Clone(h.Steps), from, min(from+size, len(h.Steps)))
		candidates = append(candidates, history{Settings: h.Settings, Steps: steps})
	}
	if size > 1 {
		return candidates
	}
	for _, f := range slices.Concat(processSettings, orderings, loopWays, serviceSettings, progressSettings) {
		if h.uses(f) {
			candidates = append(candidates, h.without(f))
		}
	}
	for i, s := range h.Steps {
		third := max(len(s.Messages)/3, 1)
		for from := 0; from < len(s.Messages) && len(s.Messages) > 1; from += third {
			steps := slices.Clone(h.Steps)
			steps[i].Messages = slices.Delete(slices.Clone(s.Messages), from, min(from+third, len(s.Messages)))
			candidates = append(candidates, history{Settings: h.Settings, Steps: steps})
		}
	}
	return candidates
}

func (h history) uses(setting feature) bool {
	return h.Settings.has(setting) || slices.ContainsFunc(h.Steps, func(s step) bool { return s.Settings.has(setting) })
}

func (h history) without(setting feature) history {
	steps := slices.Clone(h.Steps)
	for i := range steps {
		steps[i].Settings = steps[i].Settings.without(setting)
	}
	return history{Settings: h.Settings.without(setting), Steps: steps}
}

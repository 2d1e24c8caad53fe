package inboxmodel_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
)

// The ways in which a history can fail.
const (
	lost            = "lost"
	doubled         = "doubled"
	reordered       = "reordered"
	overlapped      = "two handlers of one key ran at once"
	early           = "a timer ran early"
	notCancelled    = "a timer outlived its cancel or rollback"
	staleWins       = "an older version replaced a newer one"
	needlessCall    = "a message that must not run has made a call"
	altered         = "a message was altered"
	notRouted       = "a dead letter has no event"
	decisionRefused = "a decision was refused"
	ignoresPause    = "a process ignores a pause"
	pauseLost       = "a restore has ended a pause"
	silentLoss      = "a loss is not reported"
	falseLoss       = "a loss is reported without a restore"
	noEnd           = "no end"
	processDied     = "the process died"
	harnessFailed   = "the test itself failed"
)

// took is a row of the user's table.
type took struct {
	Name   string
	Moment moment
	Day    int
	Edited bool
}

// checker compares the outside of a service at rest with the documented promises. Every
// message is acknowledged then. Each exception below is a sentence of the manual.
type checker struct {
	*observations
	settings features

	effects map[string][]took // by name, oldest first
	works   map[string]int    // of the provider, by name
	open    []*dlq.Letter
	routed  []string // the names in the outbox
	behind  []string // the names in the inbox that wait behind an open letter
}

// findBehindLetters returns the header $1 of the stored messages whose key an open letter holds.
// A replayed message keeps its headers in its own letter.
const findBehindLetters = `
	SELECT coalesce(convert_from(coalesce(
		i.header_values[array_position(i.header_names, $1)],
		own.header_values[array_position(own.header_names, $1)]), 'UTF8'), '')
	FROM inbox_messages AS i
	LEFT JOIN dead_letters AS own ON own.id = i.dead_letter_id
	WHERE i.parked_at IS NULL AND EXISTS (
		SELECT FROM inbox_messages AS parked JOIN dead_letters AS d ON d.id = parked.dead_letter_id
		WHERE parked.key_hash = i.key_hash AND parked.seq < i.seq AND parked.parked_at IS NOT NULL AND d.state = 'open'
	)`

func (w *world) settleAndCheck(ctx context.Context) error {
	if err := w.settle(ctx); err != nil {
		return err
	}
	if err := cmp.Or(w.checkFalseLoss(ctx), w.checkTimers(ctx), w.checkExclusion(ctx)); err != nil {
		return err
	}
	// A process with BestEffort may still take a message past a letter. So the inbox is read
	// first: a message that has left it by then already has its effect or its own letter.
	rows, _ := w.pool.Query(ctx, findBehindLetters, nameHeader)
	behind, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return err
	}
	letters, err := w.letters(ctx, "")
	if err != nil {
		return err
	}
	w.seen.noteLetters(letters)
	c := &checker{observations: w.seen, settings: w.History.Settings, effects: map[string][]took{}, works: w.provider.worksByName(), behind: behind}
	c.open = slices.DeleteFunc(letters, func(l *dlq.Letter) bool { return l.State != dlq.Open })

	rows, _ = w.pool.Query(ctx, `SELECT name, moment, day, edited FROM took ORDER BY moment`)
	effects, err := pgx.CollectRows(rows, pgx.RowToStructByPos[took])
	if err != nil {
		return err
	}
	for _, e := range effects {
		c.effects[e.Name] = append(c.effects[e.Name], e)
	}
	rows, _ = w.pool.Query(ctx, `SELECT coalesce(convert_from(header_values[array_position(header_names, $1)], 'UTF8'), '') FROM outbox`, nameHeader)
	c.routed, err = pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return err
	}
	if v := c.verdict(); v.Broken != "" {
		return &broken{v}
	}
	return nil
}

func (c *checker) verdict() verdict {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.altered != "" {
		return verdict{altered, c.altered}
	}
	if name := c.startedInPause.Load(); name != nil {
		return verdict{ignoresPause, "the handler of " + *name + " has started"}
	}
	for i, m := range c.fates {
		switch most := c.mostEffects(m); {
		case !c.isAccountedFor(m):
			return verdict{lost, c.describe(m)}
		case len(c.effects[m.Name]) > most, c.works[m.Name] > most+c.sharedCalls(m):
			return verdict{doubled, c.describe(m)}
		case c.ranNeedlessly(m):
			return verdict{needlessCall, c.describe(m)}
		case c.missedItsEdit(m):
			return verdict{altered, "its edit was ignored: " + c.describe(m)}
		case c.hasOpenLetter(m) && c.allLives(period{to: never}, routesLetters) && !slices.Contains(c.routed, m.Name):
			return verdict{notRouted, c.describe(m)}
		}
		for _, later := range c.fates[i+1:] {
			if broken := c.compare(m, later); broken != "" {
				return verdict{broken, c.describe(m) + "\n" + c.describe(later)}
			}
		}
	}
	return verdict{}
}

// ranNeedlessly reports whether a skipped, invalid or superseded message has reached its
// prepare function or its handler. A newer version holds the guard's lock from before its
// effect until its commit. So every pass that begins after that effect must see it.
func (c *checker) ranNeedlessly(m *fate) bool {
	if m.Unwanted != "" {
		return m.preparedAt != 0 || c.works[m.Name] > 0 || len(c.effects[m.Name]) > 0
	}
	return c.isGuarded(m) && m.preparedAt != 0 && slices.ContainsFunc(c.fates, func(other *fate) bool {
		effects := c.effects[other.Name]
		isNewer := other.Key == m.Key && other.Version > m.Version
		return isNewer && len(effects) > 0 && effects[0].Moment <= m.preparedAt
	})
}

// missedItsEdit reports whether an edited message took effect with its original payload. Only a
// copy may bring that payload again.
func (c *checker) missedItsEdit(m *fate) bool {
	return m.edited && len(m.handovers) == 1 && slices.ContainsFunc(c.effects[m.Name], func(e took) bool { return !e.Edited })
}

func routesLetters(l *life) bool { return l.settings.has(letterRoute) }

// isAccountedFor reports whether a message has taken effect, is in front of a person, or was
// rightly left out.
func (c *checker) isAccountedFor(m *fate) bool {
	return len(c.effects[m.Name]) > 0 || c.hasOpenLetter(m) || m.discarded || m.Unwanted == skipped ||
		slices.Contains(c.behind, m.Name) || c.isSuperseded(m) || c.looksLikeRedelivery(m) || c.ranUnderAlias(m)
}

func (c *checker) hasOpenLetter(m *fate) bool {
	return slices.ContainsFunc(c.open, func(l *dlq.Letter) bool { return nameOf(l.Message) == m.Name })
}

func (c *checker) isSuperseded(m *fate) bool {
	return c.isGuarded(m) && slices.ContainsFunc(c.fates, func(other *fate) bool {
		return other.Key == m.Key && other.Version > m.Version && len(c.effects[other.Name]) > 0
	})
}

func (c *checker) isGuarded(m *fate) bool {
	return c.settings.has(versionGuard) && m.Key != "" && m.Version != 0
}

// looksLikeRedelivery reports whether a message without an id may count as a copy of another's
// letter. The broker must have marked it as redelivered.
func (c *checker) looksLikeRedelivery(m *fate) bool {
	marked := slices.ContainsFunc(m.handovers, func(h handover) bool { return h.redelivered })
	lacksID := m.anonymous() && !c.allLives(period{to: never}, findsIDs)
	return lacksID && marked && slices.ContainsFunc(c.fates, func(other *fate) bool {
		return other != m && other.anonymous() && other.Key == m.Key && other.sameContent(m.sent) && len(other.reasons) > 0
	})
}

// ranUnderAlias reports whether the replay of a mismatch is a duplicate, because another message
// has brought the same content and has named its id.
func (c *checker) ranUnderAlias(m *fate) bool {
	return slices.Contains(m.reasons, dlq.Mismatch) && slices.ContainsFunc(c.fates, func(other *fate) bool {
		return other.AliasID == m.ID && other.sameContent(m.sent)
	})
}

// mostEffects is 1, plus the copies that the engine is not asked to recognise.
func (c *checker) mostEffects(m *fate) int {
	settledDays := slices.Clone(m.discardDays)
	for _, e := range c.effects[m.Name] {
		settledDays = append(settledDays, e.Day)
	}
	// The original is the handover that commits first, which can be any one before the first
	// acknowledgement. If all of those may run unrecognised, the original is counted among them.
	unrecognised, original := 0, 0
	if c.wasImported(m) {
		original = 1
	}
	for _, h := range m.handovers {
		afterRetention := len(settledDays) > 0 && h.day-slices.Min(settledDays) >= retentionDays
		switch {
		case c.lacksStableID(m) || h.to.settings.has(shadow) || afterRetention:
			unrecognised++
		case h.at <= m.handovers[0].until:
			original = 1
		}
	}
	return max(original+unrecognised, 1)
}

// lacksStableID reports whether the copies of a message can take effect under different ids.
func (c *checker) lacksStableID(m *fate) bool {
	always := period{to: never}
	switch {
	case m.ID != "" || c.allLives(always, findsIDs):
		return false
	case !slices.ContainsFunc(c.lives, findsIDs):
		return !m.HasPosition
	}
	// Config.ID came or went. That is safe only for a letter whose replay finds the new id.
	ranInShadow := slices.ContainsFunc(m.handovers, func(h handover) bool { return h.to.settings.has(shadow) })
	ranWithoutID := slices.ContainsFunc(c.effects[m.Name], func(e took) bool { return !c.allLives(period{e.Moment, e.Moment}, findsIDs) })
	supersededWithoutID := m.calledWithoutID && c.isSuperseded(m) // it has no effect that would show the run
	return m.HasPosition || ranInShadow || ranWithoutID || supersededWithoutID
}

// sharedCalls is 1 for a mismatch that may have made the call of an overlapping message with its id.
func (c *checker) sharedCalls(m *fate) int {
	shares := func(other *fate) bool { return other != m && other.ID == m.ID && m.overlaps(other) }
	if slices.Contains(m.reasons, dlq.Mismatch) && slices.ContainsFunc(c.fates, shares) {
		return 1
	}
	return 0
}

func findsIDs(l *life) bool { return l.settings.has(naturalIDs) }

func (c *checker) wasImported(m *fate) bool {
	return len(c.effects[m.Name]) > 0 && c.effects[m.Name][0].Moment == importedMoment
}

// compare returns the promise that the effects of two messages break, if any. The producer
// sent first before second.
func (c *checker) compare(first, second *fate) (broken string) {
	ofFirst, ofSecond := c.effects[first.Name], c.effects[second.Name]
	switch {
	case len(ofFirst) == 0, len(ofSecond) == 0, c.wasImported(second):
		return ""
	case c.overtookSerially(first, second):
		return reordered
	case first.Key == "", first.Key != second.Key:
		return ""
	}
	if c.isGuarded(first) && c.isGuarded(second) && first.Version != second.Version {
		older, newer := ofFirst, ofSecond
		if first.Version > second.Version {
			older, newer = newer, older
		}
		if older[len(older)-1].Moment > newer[0].Moment {
			return staleWins
		}
	}
	if ofSecond[0].Moment < ofFirst[0].Moment && c.mustPrecede(first, second) {
		return reordered
	}
	return ""
}

// mustPrecede reports whether the manual promises that first takes effect before second.
func (c *checker) mustPrecede(first, second *fate) bool {
	waited := period{from: first.handovers[0].at, to: c.effects[first.Name][0].Moment}
	lostItsPlace := len(first.discardDays) > 0 || slices.Contains(first.reasons, dlq.Mismatch) || c.looksLikeRedelivery(first)
	switch {
	case lostItsPlace, first.displaced:
		return false
	case c.allLives(waited, (*life).keepsOrder):
		return true
	case c.allLives(waited, func(l *life) bool { return !l.keepsOrder() }):
		return c.mustPrecedeBestEffort(first, second, waited)
	}
	return false // the ordering changed meanwhile
}

// mustPrecedeBestEffort is mustPrecede for BestEffort, which keeps the order of healthy messages
// as long as they take one way through one process.
func (c *checker) mustPrecedeBestEffort(first, second *fate, waited period) bool {
	if len(first.reasons) > 0 || second.replayedHere || first.failures >= mixedQuick {
		return false
	}
	all := func(m *fate, is func(handover) bool) bool {
		return !slices.ContainsFunc(m.handovers, func(h handover) bool { return h.at <= waited.to && !is(h) })
	}
	mayBeInBacklog := !all(first, func(h handover) bool { return h.to.settings.has(heldInMemory) || h.way != "" })
	if mayBeInBacklog && !all(second, func(h handover) bool { return h.way == "" || h.stores() }) {
		return false // Process waits for no backlog
	}
	followsNearLimit := slices.ContainsFunc(c.fates, func(other *fate) bool {
		return other.Key == first.Key && !all(other, func(h handover) bool { return !h.nearLimit })
	})
	if !followsNearLimit && all(first, func(h handover) bool { return !h.stores() }) {
		return true // the broker holds the second back until the first is acknowledged
	}
	// After a fault, some stored messages wait for their leases while others go on.
	if c.settings.has(twoProcesses) || slices.ContainsFunc(c.disturbances, waited.overlaps) {
		return false
	}
	if c.mayBeSerialReplay(second) {
		return false
	}
	inOneRun := func(h handover) bool { return h.way == "" && h.to == first.handovers[0].to && h.to.to >= waited.to }
	return all(second, handover.stores) && all(first, handover.stores) || all(first, inOneRun) && all(second, inOneRun)
}

// allLives reports whether is holds for every process that ran during p.
func (c *checker) allLives(p period, is func(*life) bool) bool {
	return !slices.ContainsFunc(c.lives, func(l *life) bool { return l.overlaps(p) && !is(l) })
}

// describe returns the facts of a message for a verdict.
func (c *checker) describe(m *fate) string {
	text := fmt.Sprintf("%s\n  effects: %+v, works of the provider: %d, failed runs: %d, letters: %q, discarded on days: %v",
		m.sent, c.effects[m.Name], c.works[m.Name], m.failures, m.reasons, m.discardDays)
	for _, h := range m.handovers[:min(len(m.handovers), 8)] {
		text += fmt.Sprintf("\n  moment %d, day %d: given to %s of a process with %q, redelivered: %t",
			h.at, h.day, cmp.Or(h.way, "Run"), h.to.settings, h.redelivered)
	}
	return text
}

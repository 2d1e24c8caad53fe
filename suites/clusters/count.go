package clusters

import (
	"fmt"
	"time"
)

// Change is a row of the producer's table. Number counts the changes of an account.
// A failover that loses commits reuses numbers, but never an ID.
type Change struct {
	ID      int64
	Account int
	Number  int
	Written time.Time
}

// Effect is a row of the consumer's table.
type Effect struct {
	Change  int64
	Applied time.Time
}

// Tables are the application's two tables. The effects are in the order of their insertion.
type Tables struct {
	Changes []Change
	Effects []Effect
}

// Count is the result of a situation. The package comment defines its fields.
type Count struct{ Lost, Doubled, Reordered, Ghosts int }

// String returns the count as it stands in the line of a situation.
func (c Count) String() string {
	return fmt.Sprintf("lost=%d doubled=%d reordered=%d ghosts=%d", c.Lost, c.Doubled, c.Reordered, c.Ghosts)
}

// Count compares the tables.
func (t Tables) Count() Count {
	var c Count
	changes := t.changesByID()
	applied := map[int64]bool{}
	latest := map[int]int{} // the highest number with an effect, by account
	for _, effect := range t.Effects {
		change, exists := changes[effect.Change]
		switch {
		case applied[effect.Change]:
			c.Doubled++
		case !exists:
			c.Ghosts++
		case change.Number < latest[change.Account]:
			c.Reordered++
		default:
			latest[change.Account] = change.Number
		}
		applied[effect.Change] = true
	}
	c.Lost = len(t.Lost())
	return c
}

// Lost returns the changes without an effect.
func (t Tables) Lost() []Change {
	applied := map[int64]bool{}
	for _, effect := range t.Effects {
		applied[effect.Change] = true
	}
	var lost []Change
	for _, change := range t.Changes {
		if !applied[change.ID] {
			lost = append(lost, change)
		}
	}
	return lost
}

// Resume returns how long after a moment each of the accounts had the effect of a later
// change. It returns false if an account has none yet.
func (t Tables) Resume(moment time.Time, accounts int) (time.Duration, bool) {
	return t.untilAll(moment, accounts, func(c Change, _ Effect) time.Time { return c.Written })
}

// Continued is [Tables.Resume] for any new effect, so it excludes the time to work off a backlog.
func (t Tables) Continued(moment time.Time, accounts int) (time.Duration, bool) {
	return t.untilAll(moment, accounts, func(_ Change, e Effect) time.Time { return e.Applied })
}

// untilAll returns how long after a moment each account had an effect whose timeOf is later.
func (t Tables) untilAll(moment time.Time, accounts int, timeOf func(Change, Effect) time.Time) (time.Duration, bool) {
	changes := t.changesByID()
	resumed := map[int]bool{}
	for _, effect := range t.Effects {
		if change, exists := changes[effect.Change]; exists && timeOf(change, effect).After(moment) {
			resumed[change.Account] = true
		}
		if len(resumed) == accounts {
			return effect.Applied.Sub(moment), true
		}
	}
	return 0, false
}

func (t Tables) changesByID() map[int64]Change {
	changes := make(map[int64]Change, len(t.Changes))
	for _, change := range t.Changes {
		changes[change.ID] = change
	}
	return changes
}

package campaign

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// Tally counts the violations in a group.
type Tally struct {
	// Lost counts messages without an effect, and poison that is missing or
	// altered in the dead letters. It includes wrong dead letters and operator
	// decisions that were not applied.
	Lost int

	// Doubled counts surplus effects, including any effect of poison.
	Doubled int

	// Reordered counts effects that follow the effect of a later message with
	// the same key.
	Reordered int

	// Early counts the effects of timers before their time.
	Early int

	// Notes describe the first violations.
	Notes []string
}

// maxNotes is how many messages are named: enough to see a pattern.
const maxNotes = 10

func (t *Tally) note(format string, args ...any) {
	if len(t.Notes) < maxNotes {
		t.Notes = append(t.Notes, fmt.Sprintf(format, args...))
	}
}

// snapshot holds the contents of a group's tables.
type snapshot struct {
	effects  []effect
	balances map[string]int
	dead     []deadLetter
}

type effect struct {
	Message, Key string
	N            int
	At           time.Time
}

type deadLetter struct {
	Message string
	Payload []byte
	Reason  string
	State   string
}

// read reads the tables of a group. The queries are independent of the engine.
func (s store) read(ctx context.Context) (f snapshot, err error) {
	type balance struct {
		Key     string
		Balance int
	}
	var sums []balance
	err = errors.Join(
		collect(ctx, s.pool, s.sql("effects"), &f.effects),
		collect(ctx, s.pool, s.sql("balances"), &sums),
		collect(ctx, s.pool, s.sql("dead_letters"), &f.dead),
	)
	if err != nil {
		return f, fmt.Errorf("read the effects in schema %q: %w", s.name, err)
	}
	f.balances = make(map[string]int, len(sums))
	for _, sum := range sums {
		f.balances[sum.Key] = sum.Balance
	}
	return f, nil
}

func collect[T any](ctx context.Context, pool *pgxpool.Pool, sql string, into *[]T) error {
	rows, err := pool.Query(ctx, sql)
	if err == nil {
		*into, err = pgx.CollectRows(rows, pgx.RowToStructByPos[T])
	}
	return err
}

// count compares the sent messages with the tables.
func count(all []sent, f snapshot, s spec) Tally {
	var t Tally
	rows := map[string]int{}
	for _, e := range f.effects {
		rows[e.Message]++
	}
	letters := map[string][]deadLetter{}
	for _, d := range f.dead {
		letters[d.Message] = append(letters[d.Message], d)
	}
	wanted := map[string]int{} // the expected balance of each key
	for _, m := range all {
		id := m.message.ID
		switch {
		case m.poison:
			t.countPoison(m, rows[id], letters[id])
			t.countDecision(id, letters[id], s.ofInbox(), dlq.Discarded)
		case m.message.Type == wire.Broken:
			wanted[string(m.message.Key)]++
			t.countEffects(id, rows[id], nil)
			t.countDecision(id, letters[id], true, dlq.Resolved)
		default:
			wanted[string(m.message.Key)]++
			t.countEffects(id, rows[id], letters[id])
		}
		delete(rows, id)
		delete(letters, id)
	}
	for id, n := range rows {
		t.Doubled += n
		t.note("%d effects of a message that was never sent, or of a cancelled timer: %q", n, id)
	}
	for id := range letters {
		t.Lost++
		t.note("a dead letter of a message that was never sent: %q", id)
	}
	t.countBalances(f.balances, wanted)
	t.countEarly(all, f.effects)
	if s.topology.ordered {
		t.countOrder(f.effects)
	}
	return t
}

func (t *Tally) countEffects(id string, rows int, letters []deadLetter) {
	switch {
	case rows == 0 && len(letters) > 0:
		t.Lost++
		t.note("lost: %s is dead, reason %s, though nothing was wrong with it", id, letters[0].Reason)
	case rows == 0:
		t.Lost++
		t.note("lost: %s has no effect", id)
	case len(letters) > 0:
		t.Lost++
		t.note("lost: a copy of %s is dead, reason %s, though it took effect", id, letters[0].Reason)
	}
	if rows > 1 {
		t.Doubled += rows - 1
		t.note("doubled: %s has %d effects", id, rows)
	}
}

func (t *Tally) countPoison(s sent, rows int, letters []deadLetter) {
	id := s.message.ID
	if rows > 0 {
		t.Doubled += rows
		t.note("doubled: %s can only fail and has %d effects", id, rows)
	}
	switch {
	case len(letters) == 0:
		t.Lost++
		t.note("lost: poison %s is not in the dead letters", id)
	case len(letters) > 1:
		t.Doubled += len(letters) - 1
		t.note("doubled: poison %s is in the dead letters %d times", id, len(letters))
	case !bytes.Equal(letters[0].Payload, s.message.Payload):
		t.Lost++
		t.note("lost: the dead letter of %s has an altered payload", id)
	}
}

// countDecision counts a dead letter that did not reach the expected state.
// Missing letters are counted elsewhere.
func (t *Tally) countDecision(id string, letters []deadLetter, wanted bool, want dlq.State) {
	if wanted && len(letters) > 0 && letters[0].State != string(want) {
		t.Lost++
		t.note("lost: the dead letter of %s, reason %s, is %s, not %s", id, letters[0].Reason, letters[0].State, want)
	}
}

// countBalances cross-checks the row counts. In a balance, a lost and a doubled
// message cancel out, so this check only raises the counts.
func (t *Tally) countBalances(balances, wanted map[string]int) {
	missing, surplus := 0, 0
	for key, balance := range balances {
		missing += max(wanted[key]-balance, 0)
		surplus += max(balance-wanted[key], 0)
	}
	if missing > t.Lost {
		t.note("lost: balances lack %d", missing)
		t.Lost = missing
	}
	if surplus > t.Doubled {
		t.note("doubled: balances are too high by %d", surplus)
		t.Doubled = surplus
	}
}

func (t *Tally) countEarly(all []sent, effects []effect) {
	notBefore := map[string]time.Time{}
	for _, m := range all {
		notBefore[m.message.ID] = m.notBefore
	}
	for _, e := range effects {
		if due := notBefore[e.Message]; e.At.Before(due) {
			t.Early++
			t.note("early: %s took effect %s before its time", e.Message, due.Sub(e.At))
		}
	}
}

// countOrder checks that each key's effects were inserted in ascending order. A
// repeated effect counts as doubled, not as reordered.
func (t *Tally) countOrder(effects []effect) {
	highest := map[string]effect{}
	seen := map[string]bool{}
	for _, e := range effects {
		if e.Key == "" || seen[e.Message] {
			continue
		}
		seen[e.Message] = true
		if last, ok := highest[e.Key]; ok && e.N < last.N {
			t.Reordered++
			t.note("reordered: %s took effect after %s", e.Message, last.Message)
			continue
		}
		highest[e.Key] = e
	}
}

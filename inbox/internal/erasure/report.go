package erasure

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"slices"
)

// A row is selected if it is about the person. The erasure blanks a selected row, which means that it removes
// the row's content, but only if the row is free: no longer needed, and not locked. Otherwise the row is
// unfinished. A weak match is one that is only similar or doubtful (see [strength]), and selects no row.

const (
	// maxExamples bounds the examples of one [Group].
	maxExamples = 3

	// maxGroups bounds a list of a report. Further rows are counted without their owner, which is a row's
	// consumer, aggregate type or API.
	maxGroups = 1000

	// maxQuotes bounds the distinct quotes of a list. A quote is a match with the words around it. Further rows
	// are counted without their quote and owner.
	maxQuotes = 200

	// maxUnselected bounds [tally.unselected]. A further row is reported at once, even if it is blanked later.
	maxUnselected = 10_000

	// maxRemembered bounds [tally.counted], which makes each row count once. A further row can count again if
	// the erasure meets it again. That happens only in a preview and for unfinished rows, because a row that
	// was really blanked no longer matches.
	maxRemembered = 100_000
)

// addTexts is the advice for the calls whose key is unknown, see unknownKey.
const addTexts = "An older release made these calls, so no key finds them. Add the person's data that a result may hold with -text."

// Report is the result of [Run]. Package repair documents its fields.
type Report struct {
	Blanked, Unfinished, Unsearched, Kept, Similar, Excluded Groups

	// These lists have a group for each quote.
	Matches, Doubtful Groups
}

// summary returns the counts for the audit.
func (r Report) summary() string {
	text := fmt.Sprintf("%d blanked, %d unfinished, %d unsearched, %d kept", r.Blanked.total(), r.Unfinished.total(), r.Unsearched.total(), r.Kept.total())
	if n := r.Doubtful.total(); n > 0 {
		text += fmt.Sprintf(", %d doubtful", n)
	}
	return text
}

// Group counts the rows of one table and owner. It converts to repair.ErasedRows.
type Group struct {
	Table, Column, Of string
	Count             int64
	Examples          []string
	Advice            string
}

// Groups is sorted by table, column and owner.
type Groups []Group

// add counts one row in the group that g names.
func (gs *Groups) add(g Group, example string) {
	i, found := slices.BinarySearchFunc(*gs, g, compareGroups)
	if !found && len(*gs) >= maxGroups {
		g.Of = ""
		i, found = slices.BinarySearchFunc(*gs, g, compareGroups)
	}
	if !found {
		*gs = slices.Insert(*gs, i, g)
	}
	group := &(*gs)[i]
	group.Count++
	if example != "" && len(group.Examples) < maxExamples && !slices.Contains(group.Examples, example) {
		group.Examples = append(group.Examples, example)
	}
}

// addQuoted counts a row in the group of its quote, which is that group's only example.
func (gs *Groups) addQuoted(r *row) {
	compare := func(a, b Group) int { return cmp.Or(compareGroups(a, b), slices.Compare(a.Examples, b.Examples)) }
	g := Group{Table: r.table.name, Of: r.owner, Examples: []string{r.best.quote}}
	i, found := slices.BinarySearchFunc(*gs, g, compare)
	if !found && len(*gs) >= maxQuotes {
		g = Group{Table: g.Table}
		i, found = slices.BinarySearchFunc(*gs, g, compare)
	}
	if !found {
		*gs = slices.Insert(*gs, i, g)
	}
	(*gs)[i].Count++
}

func compareGroups(a, b Group) int {
	return cmp.Or(cmp.Compare(a.Table, b.Table), cmp.Compare(a.Column, b.Column), cmp.Compare(a.Of, b.Of))
}

func (gs Groups) total() (rows int64) {
	for _, g := range gs {
		rows += g.Count
	}
	return rows
}

// tally fills a report. An erasure can meet a row several times: in its table, and through each row of its message.
type tally struct {
	Report
	seed maphash.Seed

	// counted has the hashes of the selected rows. Each value says whether the row was free.
	counted map[uint64]bool

	// unselected has rows with a weak match. A later table may still select them with their message.
	unselected []row
}

func newTally() *tally { return &tally{seed: maphash.MakeSeed(), counted: map[uint64]bool{}} }

// addSelected counts a row as blanked or as unfinished. It skips a row that it last counted in the same list.
func (t *tally) addSelected(r *row) {
	hash := maphash.String(t.seed, r.id())
	if free, ok := t.counted[hash]; ok && free == r.free {
		return
	}
	if len(t.counted) < maxRemembered {
		t.counted[hash] = r.free
	}
	if r.free {
		t.Blanked.add(Group{Table: r.table.name, Of: r.owner}, r.example)
	} else {
		t.Unfinished.add(Group{Table: r.table.name, Of: r.owner, Advice: r.table.adviceOrDefault()}, r.example)
	}
}

// addSearched quotes a row's match, and counts the findings that no blanking removes.
func (t *tally) addSearched(r *row) {
	if r.excluded {
		t.Excluded.add(Group{Table: r.table.name, Of: r.owner}, "")
	}
	for _, name := range r.kept {
		t.Kept.add(Group{Table: r.table.name, Column: name, Of: r.owner}, "")
	}
	if r.selected && r.hasContent {
		t.Matches.addQuoted(r)
	}

	// eraseRows counts a selected row. A row with a weak match waits for the end of the erasure, if there is room.
	switch {
	case r.selected:
	case r.best.strength > unrelated && len(t.unselected) < maxUnselected:
		t.unselected = append(t.unselected, *r)
	case r.best.strength > unrelated, r.unsearched, r.needsText:
		t.addUnselected(r)
	}
}

// report returns the counts so far.
func (t *tally) report() Report {
	for i := range t.unselected {
		t.addUnselected(&t.unselected[i])
	}
	t.unselected = nil
	return t.Report
}

// addUnselected counts a row that its own search has not selected: one with a weak match, or one that could
// not be searched. It skips a row that was selected together with its message.
func (t *tally) addUnselected(r *row) {
	if _, followed := t.counted[maphash.String(t.seed, r.id())]; followed {
		return
	}
	if r.unsearched {
		t.Unsearched.add(Group{Table: r.table.name, Of: r.owner}, "")
	}
	if r.needsText {
		t.Unsearched.add(Group{Table: r.table.name, Column: "key_hash", Of: r.owner, Advice: addTexts}, "")
	}
	if r.best.strength == doubtful && r.hasContent {
		t.Doubtful.addQuoted(r)
	}
	if r.best.strength == similar {
		t.Similar.add(Group{Table: r.table.name, Of: r.owner}, r.best.quote)
	}
}

package console

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/tables/letterindex"
)

// pageSize is the number of rows in a list.
const pageSize = 50

// unowned is the value of the owner filter for letters without an owner. It cannot clash with an owner's
// name, because no name begins with a space.
const unowned = " none"

// deadList is the page of all dead letters.
type deadList struct {
	*frame
	Filter   dlq.Filter
	Filtered bool  // set unless the page shows all open letters
	Total    int64 // the letters that match Filter, on all pages

	// Job is set instead of a filter if the page lists the letters that this job has discarded or removed.
	Job int64

	// Search is the text to find in errors, or "". Total and the causes ignore it, so the page then omits them.
	Search string

	// Searched counts the letters that the search has read. GaveUp is set if its time ran out before it had
	// read the older ones.
	Searched int
	GaveUp   bool

	// These are the entries of the filter's menus.
	Consumers, Types, Owners []string
	Reasons                  []dlq.Reason

	Causes    []*row
	AllCauses int64 // also counts the causes that the page has no room for
	Letters   []dlq.Letter

	// Newest and Older are the addresses of other pages. They are empty if there
	// is no such page.
	Newest, Older string
}

func (h *Handler) deadPage(ctx context.Context, r *request) (err error) {
	r.Section, r.Title = "dead", "Dead letters"
	v := deadList{frame: r.frame}
	v.Filter, err = filterOf(r)
	if err != nil {
		return err
	}
	v.Search, err = r.search()
	if err != nil {
		return err
	}
	if r.Snapshot == nil { // no read of the database has succeeded yet; the overview says so
		return r.show("overview", overview{frame: r.frame})
	}
	if r.value("job") != "" {
		return h.discardedPage(ctx, r, &v)
	}
	all := v.Filter
	all.Before = 0 // Before only selects the page, and Total counts all pages
	v.Filtered = all != dlq.Filter{State: dlq.Open} || v.Search != ""
	v.Total, err = h.letters.Count(ctx, h.pool, all)
	if errors.Is(err, letterindex.ErrBadGroup) {
		return invalid("The address does not name a cause.")
	} else if err != nil {
		return err
	}
	if err := h.addChoices(ctx, &v); err != nil {
		return err
	}
	if v.Search != "" {
		r.Refresh = 0 // a search may take seconds, so it must not repeat by itself
		err = h.searchLetters(ctx, &v)
	} else {
		err = h.listLetters(ctx, &v)
	}
	if err != nil {
		return err
	}
	v.cutToPage()
	return r.show("dead", v)
}

// discardedPage lists the letters that one job has discarded or removed.
func (h *Handler) discardedPage(ctx context.Context, r *request, v *deadList) error {
	job, err := h.loadJob(ctx, r, "job")
	if err != nil {
		return err
	}
	v.Job, r.Refresh = job.ID, 0
	v.Letters, err = h.repair.Discarded(ctx, h.pool, job.ID, v.Filter.Before, pageSize+1)
	if err != nil {
		return err
	}
	v.cutToPage()
	return r.show("dead", v)
}

// cutToPage drops the letter that exceeds a page, and sets the addresses of the other pages.
func (v *deadList) cutToPage() {
	if len(v.Letters) > pageSize {
		v.Letters = v.Letters[:pageSize]
		v.Older = v.link(v.Letters[pageSize-1].ID)
	}
	if v.Filter.Before != 0 {
		v.Newest = v.link("")
	}
}

// listLetters reads one letter more than a page holds, which shows whether another page follows. For the
// first page of open letters, it also reads their causes.
func (h *Handler) listLetters(ctx context.Context, v *deadList) (err error) {
	if v.Filter.State == dlq.Open && v.Filter.Before == 0 {
		if err := h.addCauses(ctx, v); err != nil {
			return err
		}
	}
	page := v.Filter
	page.Limit = pageSize + 1
	v.Letters, err = h.letters.List(ctx, h.pool, page)
	return err
}

// filterOf reads the filter from the request's parameters. Without a state, it selects the open letters.
func filterOf(r *request) (f dlq.Filter, err error) {
	for name, field := range map[string]*string{
		"consumer": &f.Consumer, "reason": (*string)(&f.Reason), "type": &f.Type,
		"state": (*string)(&f.State), "owner": &f.Owner, "cause": &f.Group,
	} {
		*field, err = r.text(name)
		if err != nil {
			return f, err
		}
	}
	if f.Owner == unowned {
		f.Owner, f.Unowned = "", true
	}
	f.State = cmp.Or(f.State, dlq.Open)
	if !slices.Contains([]dlq.State{dlq.Open, dlq.Replaying, dlq.Resolved, dlq.Discarded}, f.State) {
		return f, invalid("The state must be open, replaying, resolved or discarded.")
	}
	f.Before, err = r.id("before")
	return f, err
}

// link returns the address of the page of this list whose letters have ids below before. With "", it returns
// the address of the first page.
func (v *deadList) link(before any) string {
	if v.Job != 0 {
		return link("dead", "job", v.Job, "before", before)
	}
	f := v.Filter
	if f.Unowned {
		f.Owner = unowned
	}
	return link("dead", "consumer", f.Consumer, "reason", f.Reason, "type", f.Type, "state", f.State, "owner", f.Owner, "cause", f.Group,
		"search", v.Search, "before", before)
}

// addChoices fills the menus of the filter. They include the chosen values,
// even if no letter has them.
func (h *Handler) addChoices(ctx context.Context, v *deadList) error {
	totals, err := h.letters.Totals(ctx, h.pool, dlq.Filter{})
	if err != nil {
		return err
	}
	for _, t := range totals {
		v.Consumers, v.Types = append(v.Consumers, t.Consumer), append(v.Types, t.Type)
		v.Owners, v.Reasons = append(v.Owners, t.Owner), append(v.Reasons, t.Reason)
	}
	v.Consumers, v.Types = choices(v.Consumers, v.Filter.Consumer), choices(v.Types, v.Filter.Type)
	v.Owners, v.Reasons = choices(v.Owners, v.Filter.Owner), choices(v.Reasons, v.Filter.Reason)
	return nil
}

// maxChoices bounds a menu: producers can invent any number of types.
const maxChoices = 200

// choices returns the distinct values in order, at most maxChoices, and adds chosen if they lack it. It omits
// the empty value, and those that are too long for the address of a filter.
func choices[T ~string](values []T, chosen T) []T {
	values = slices.DeleteFunc(values, func(v T) bool { return len(v) > maxLinked })
	slices.Sort(values)
	values = slices.Compact(values)
	values = values[:min(len(values), maxChoices)]
	if !slices.Contains(values, chosen) {
		values = append(values, chosen)
	}
	return slices.DeleteFunc(values, func(v T) bool { return v == "" })
}

// addCauses adds a row for each [cause], a group of similar dead letters. Without a filter, the shared
// snapshot already has the causes.
func (h *Handler) addCauses(ctx context.Context, v *deadList) (err error) {
	groups, f := v.Snapshot.Groups, v.Filter
	if v.Filtered {
		f.Limit = maxCauses
		groups, err = h.letters.Groups(ctx, h.pool, f)
		if err != nil {
			return err
		}
	}

	// Choose a time range for the charts that suits the start of the first cause. Each range has its own
	// snapshot, so this may replace v.Snapshot, and must come before the causes are read.
	if len(groups.List) > 0 {
		h.fitCharts(ctx, v.frame, groups.List[0].First)
	}
	causes := v.Snapshot.Causes
	if v.Filtered {
		causes, err = h.readCauses(ctx, v.Snapshot, groups.List)
	} else {
		groups = v.Snapshot.Groups // fitCharts may have replaced the snapshot
	}
	for _, c := range causes {
		v.Causes = append(v.Causes, rowOf(c))
	}
	v.AllCauses = groups.Total
	return err
}

package console

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/letterindex"
)

const (
	// tryFirst is the size of a try: a replay of a few dead letters, which shows whether their cause is fixed.
	tryFirst = 5

	// maxFailures is the number of failed messages that stops a bulk replay.
	maxFailures = 10

	// maxSamples is the number of letters on the page of a cause.
	maxSamples = 10
)

// causeView is the page of one [cause], a group of similar dead letters. Cause is nil if none of them is still open.
type causeView struct {
	*frame
	Cause *cause
	Facts dlqstore.Facts // the properties that the letters have in common

	// OtherTypes lists the other types that have dead letters in the same
	// consumer.
	OtherTypes []string

	Letters []dlq.Letter
	Behind  map[int64]int64 // by letter id: the later messages of its key that wait for it
	Jobs    []jobState

	// Try has the oldest [tryFirst] letters of the cause, and All has every open one.
	Try, All offer
}

// offer is a fixed set of letters that a button acts on.
type offer struct {
	*frame
	dlqjobs.Selection
	Review actions.Review
}

// readOffer returns the open letters that match a filter, with their warnings.
func (h *Handler) readOffer(ctx context.Context, f *frame, filter dlq.Filter) (o offer, err error) {
	o.frame = f
	o.Selection, err = h.repair.Select(ctx, h.pool, filter)
	if err != nil {
		return o, err
	}
	o.Review, err = h.actions.ReviewSelection(ctx, h.pool, o.Selection)
	return o, err
}

// speed is one choice for the rate of a replay.
type speed struct {
	Rate  int64         // messages a second
	Takes time.Duration // the duration of the whole replay at that rate
}

// Speeds returns the choices. The second is the default.
func (o offer) Speeds() []speed {
	var speeds []speed
	for _, rate := range []int64{10, 50, 200, 1000} {
		speeds = append(speeds, speed{rate, time.Duration(o.Count) * time.Second / time.Duration(rate)})
	}
	return speeds
}

// MaxFailures is the number of failures that stops the replay.
func (offer) MaxFailures() int { return maxFailures }

// Rest is the number of letters that a try leaves dead.
func (v causeView) Rest() int64 { return v.All.Count - v.Try.Count }

func (h *Handler) causePage(ctx context.Context, r *request) error {
	r.Section, r.Title = "dead", "Cause"
	if r.Snapshot == nil { // no read of the database has succeeded yet; the overview says so
		return r.show("overview", overview{frame: r.frame})
	}
	f := dlq.Filter{Group: r.value("id")}
	groups, err := h.letters.Groups(ctx, h.pool, f)
	if f.Group == "" || errors.Is(err, letterindex.ErrBadGroup) {
		return invalid("The address does not name a cause.")
	} else if err != nil {
		return err
	}
	v := causeView{frame: r.frame, Try: offer{frame: r.frame}, All: offer{frame: r.frame}}
	v.Jobs, err = h.readJobs(ctx, r.clock, dlqjobs.JobFilter{Group: f.Group, Limit: 3})
	if err != nil {
		return err
	}
	if slices.ContainsFunc(v.Jobs, jobState.InProgress) {
		r.Refresh = 2 * refreshQuickly
	}
	if len(groups.List) > 0 {
		h.fitCharts(ctx, r.frame, groups.List[0].First) // fits the charts' time range to the start of the cause
	}
	causes, err := h.readCauses(ctx, r.Snapshot, groups.List)
	if err != nil {
		return err
	}
	if len(causes) == 0 {
		return r.show("cause", v)
	}
	v.Cause = causes[0]
	r.Title = "Cause in “" + clip(maxName, v.Cause.Consumer) + "”"
	if err := h.addFacts(ctx, &v); err != nil {
		return err
	}
	v.All, err = h.readOffer(ctx, r.frame, f)
	if err != nil {
		return err
	}
	v.Cause.Count = v.All.Count // messages may have died since the first read
	f.Limit = tryFirst
	v.Try, err = h.readOffer(ctx, r.frame, f)
	if err != nil {
		return err
	}
	return r.show("cause", v)
}

// addFacts fills in the fields that describe the letters of v.Cause.
func (h *Handler) addFacts(ctx context.Context, v *causeView) (err error) {
	c := v.Cause
	v.Facts, err = h.letters.Facts(ctx, h.pool, c.ID)
	if err != nil {
		return err
	}
	c.Shares, err = h.readShares(ctx, c.ID)
	if err != nil {
		return err
	}
	others, err := h.letters.Totals(ctx, h.pool, dlq.Filter{Consumer: c.Consumer, State: dlq.Open})
	if err != nil {
		return err
	}
	for _, t := range others {
		if t.Type != c.Type {
			v.OtherTypes = append(v.OtherTypes, t.Type)
		}
	}
	// choices sorts and shortens the list, and drops repeated and empty values. No value is preselected here.
	v.OtherTypes = choices(v.OtherTypes, "")
	v.Letters, err = h.letters.List(ctx, h.pool, dlq.Filter{Group: c.ID, OldestFirst: true, Limit: maxSamples})
	if err != nil {
		return err
	}
	ids := make([]int64, len(v.Letters))
	for i := range v.Letters {
		ids[i] = v.Letters[i].ID
	}
	v.Behind, err = h.letters.Behind(ctx, h.pool, ids...)
	return err
}

package console

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/operator/retrying"
)

const (
	// messagesPerCause is the number of messages that each cause lists on the page of all causes. Here a cause
	// is a group of messages that wait for a retry after similar errors.
	messagesPerCause = 3

	// From manyWaiting messages on, the page loads again only after refreshRarely seconds. Grouping so many
	// messages costs the database up to a second each time.
	manyWaiting   = 2000
	refreshRarely = 30
)

// waitingView is the page of the stored messages that wait for a retry.
type waitingView struct {
	*frame
	Filter retrying.Filter

	// Group is the id of the only cause to show, or "".
	Group string

	// Survey has the matching messages, grouped by cause. It is nil if a search ran out of time.
	Survey *retrying.Survey
	Causes []waitingCause

	// Total and AllCauses also count the causes that the page has no room for.
	Total     int64
	AllCauses int

	// Consumers has the entries of the filter's menu.
	Consumers []string

	// Ran is the result of the "Run now" that led to this page, or nil. Running is set instead if that action
	// has not ended, and RunError if it has failed after its request had ended.
	Ran      *retrying.Result
	Running  bool
	RunError string

	// Outcome says what has become of the messages that Ran counts. ranGroup is the id of their cause.
	Outcome  retrying.Outcome
	ranGroup string
}

// waitingCause is a group of waiting messages with its first messages.
type waitingCause struct {
	*retrying.Group
	Messages []retrying.Message

	// Name is the consumer's name as it is registered, or "".
	Name string
}

// PanicsIn returns the function in which the handler panicked, or "".
func (c waitingCause) PanicsIn() string { return panicsIn(c.Pattern) }

// MaxBehind is the number at which the count of messages behind another one stops.
func (waitingCause) MaxBehind() int64 { return retrying.MaxBehind }

// Consumer is the name in the filter, or "".
func (v *waitingView) Consumer() string { return v.Filter.Consumer }

// Filtered reports whether the page may omit messages.
func (v *waitingView) Filtered() bool { return v.Filter.Consumer+v.Filter.Search+v.Group != "" }

// Held returns the accounts whose circuit breakers keep messages of the chosen consumers waiting, or nil. It
// is also nil on the page of a search or of one cause, because such messages have no cause or error to
// match.
func (v *waitingView) Held() *accountList {
	held := v.accounts(listFilter{Consumer: v.Filter.Consumer}, rowsPerList)
	if v.Filter.Search != "" || v.Group != "" || held.Total == 0 {
		return nil
	}
	return held
}

// Failing returns the chosen consumers whose attempts keep failing, although none of their failed messages is
// stored. Such messages are retried in memory, so they are among no cause.
func (v *waitingView) Failing() (failing []health.Concern) {
	for _, c := range v.Snapshot.Consumers {
		isChosen := v.Filter.Consumer == "" || v.Filter.Consumer == c.Name
		if found, ok := c.Concern(health.Failing); ok && isChosen && c.Failures.Messages.N == 0 && v.Filter.Search+v.Group == "" {
			failing = append(failing, found)
		}
	}
	return failing
}

// backlog counts all messages that wait for some consumers, whatever the reason.
type backlog struct{ Stored, InBroker int64 }

// Total is the count that the links to this page show.
func (b backlog) Total() int64 { return b.Stored + b.InBroker }

// Backlog counts the messages of the chosen consumers. It is zero on the page of a search or of one cause.
func (v *waitingView) Backlog() (b backlog) {
	if v.Filter.Search != "" || v.Group != "" {
		return b
	}
	for _, c := range v.Snapshot.Consumers {
		if v.Filter.Consumer == "" || v.Filter.Consumer == c.Name {
			stored := c.Stored.Total() - c.Stored.Parked
			b.Stored += stored
			b.InBroker += max(c.Waiting.N-stored, 0)
		}
	}
	return b
}

// MaxScheduled is the number at which the count of a consumer's timers stops.
func (*waitingView) MaxScheduled() int64 { return control.MaxScheduled }

func (h *Handler) waitingPage(ctx context.Context, r *request) error {
	r.Section, r.Title = "waiting", "Waiting"
	v, err := waitingViewOf(r)
	if err != nil {
		return err
	}
	if r.Snapshot == nil { // no read of the database has succeeded yet; the overview says so
		return r.show("overview", overview{frame: r.frame})
	}
	if v.Filter.Search != "" { // a search may read the whole inbox, so it must not repeat by itself
		v.Filter.Timeout, r.Refresh = h.searchTime, 0
	}
	consumers, err := h.letters.Consumers(ctx, h.pool)
	if err != nil {
		return err
	}
	v.Consumers = choices(consumers, v.Filter.Consumer)
	h.followRun(v, r.value("running"))
	if v.Ran != nil && v.Ran.Ready > 0 {
		if v.Outcome, err = h.waiting.Outcome(ctx, h.pool, v.ranGroup, *v.Ran); err != nil {
			return err
		}
	}
	v.Survey, err = h.waiting.Survey(ctx, h.pool, v.Filter)
	if errors.Is(err, retrying.ErrGaveUp) { // the search ran out of time, which the page explains
		return r.show("waiting", v)
	} else if err != nil {
		return err
	}
	if err := h.addWaitingCauses(ctx, v); err != nil {
		return err
	}
	switch {
	case r.Refresh == 0:
	case v.Survey.Partial || v.Total >= manyWaiting || v.Outcome.Total() >= manyWaiting:
		r.Refresh = refreshRarely
	case v.Outcome.NotRun > 0 || v.Running:
		r.Refresh = 2 * refreshQuickly
	}
	return r.show("waiting", v)
}

// followRun adds the state of a "Run now" that has outlasted its request. An empty id means that there is none.
func (h *Handler) followRun(v *waitingView, id string) {
	if id == "" {
		return
	}
	result, err := h.groupRuns.resultOf(id)
	if err != nil {
		v.RunError = describe(err)
		return
	}
	v.Ran, v.Running = result, result == nil
}

// waitingViewOf reads the page's parameters. [Handler.runNow] passes its result in "ran", "busy", "of",
// "first" and "last". If it has no result yet, it passes "running" instead: see [Handler.followRun].
func waitingViewOf(r *request) (*waitingView, error) {
	v := &waitingView{frame: r.frame}
	var ran retrying.Result
	var errs [8]error
	v.Filter.Consumer, errs[0] = r.text("consumer")
	v.Filter.Search, errs[1] = r.search()
	v.Group, errs[2] = r.text("cause")
	ran.Ready, errs[3] = r.id("ran") // "ran" and "busy" are counts of messages, which r.id parses like ids
	ran.Busy, errs[4] = r.id("busy")
	ran.FirstDecision, errs[5] = r.id("first")
	ran.LastDecision, errs[6] = r.id("last")
	v.ranGroup, errs[7] = r.text("of")
	if r.value("ran") != "" {
		v.Ran = &ran
	}
	return v, errors.Join(errs[:]...)
}

func (h *Handler) addWaitingCauses(ctx context.Context, v *waitingView) error {
	listed := messagesPerCause
	if v.Group != "" {
		listed = retrying.MaxListed
	}
	for i := range v.Survey.Groups {
		g := &v.Survey.Groups[i]
		if v.Group != "" && g.ID != v.Group {
			continue
		}
		v.Total += g.Count
		v.AllCauses++
		if len(v.Causes) == maxCauses {
			continue
		}
		messages, err := h.waiting.Messages(ctx, h.pool, g, listed)
		if err != nil {
			return err
		}
		v.Causes = append(v.Causes, waitingCause{g, messages, g.Consumer})
		g.Consumer = health.NameOf(g.Consumer, g.ConsumerID)
	}
	return nil
}

// runNow ends the retry delays of one cause. It works in the background, because a large inbox takes longer
// than a proxy waits. The request waits briefly, so that the next page already shows the result for a small
// inbox.
func (h *Handler) runNow(ctx context.Context, r *request) error {
	selection, err := waitingSelectionOf(r)
	if err != nil {
		return err
	}
	selection.Group, selection.Search = strings.Clone(selection.Group), strings.Clone(selection.Search) // the work outlasts the request
	by, run := r.Access.Name, h.groupRuns.add()
	started := h.background.start(func(ctx context.Context) {
		defer close(run.ended)
		run.result, run.err = h.waiting.RunNow(ctx, h.pool, selection, by, nil)
		h.snapshots.expire()
		if run.err != nil {
			h.cfg.Logger.WarnContext(ctx, "console could not retry a group of delayed messages", slog.String("error", describe(run.err)))
		}
	})
	if !started {
		return errClosed
	}
	consumer := r.value("consumer")
	select {
	case <-run.ended:
		if run.err != nil {
			return run.err
		}
		return r.done(link("waiting", "consumer", consumer, "ran", run.result.Ready, "busy", run.result.Busy,
			"of", selection.Group, "first", run.result.FirstDecision, "last", run.result.LastDecision))
	case <-time.After(10 * h.countTimeout): // 3 seconds; the work goes on, and the page says so
		return r.done(link("waiting", "consumer", consumer, "of", selection.Group, "running", run.id))
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func waitingSelectionOf(r *request) (retrying.Selection, error) {
	consumer, consumerErr := strconv.ParseInt(r.value("consumer-id"), 10, 32)
	at, atErr := time.Parse(time.RFC3339Nano, r.value("at"))
	group, groupErr := r.text("cause")
	search, searchErr := r.search()
	if errors.Join(consumerErr, atErr, groupErr, searchErr) != nil || group == "" {
		return retrying.Selection{}, invalid("The form does not name a set of messages.")
	}
	return retrying.Selection{ConsumerID: int32(consumer), Group: group, Search: search, At: at}, nil
}

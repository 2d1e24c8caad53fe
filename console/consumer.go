package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// consumer is the summary of one consumer, with its charts.
type consumer struct {
	clock // formats times for the templates
	*health.Summary

	// StormMinute is the start of the recent minute with the most duplicates.
	StormMinute time.Time

	// Failed counts the failed attempts of one minute, and Duplicates the duplicates. Each is the higher count
	// of the current and the previous minute.
	Failed, Duplicates health.Count

	HandledChart, FailedChart, DuplicatesChart, BacklogChart series
}

// consumerRate is one count a minute, with its history.
type consumerRate struct {
	Name    string
	Current health.Count
	Chart   *series
}

// Rates returns the charts of the consumer's page.
func (c *consumer) Rates() []consumerRate {
	return []consumerRate{
		{"Handled", c.Handled, &c.HandledChart},
		{"Failed attempts", c.Failed, &c.FailedChart},
		{"Duplicates", c.Duplicates, &c.DuplicatesChart},
	}
}

// Halt says why the consumer is handling no messages, as [health.Consumer.Halt] does. It also covers a
// consumer that has never reported, and whose messages no worker takes.
func (c *consumer) Halt() string {
	if halt := c.Summary.Halt(); halt != "" || !c.Stopped() {
		return halt
	}
	return "probably not running"
}

// backlogUnit returns the unit of the backlog's chart. The chart counts every stored message, and so includes
// a dead one that is parked in the inbox to block its key.
func (c *consumer) backlogUnit() string {
	if c.Stored.Parked > 0 {
		return "waiting or dead"
	}
	return "waiting in total"
}

// readConsumers returns all consumers, those with the most dead letters first.
func (h *Handler) readConsumers(ctx context.Context, s *snapshot, o *health.Overview) ([]*consumer, error) {
	minutes, err := h.histories.Figures(ctx, h.pool, s.Axis.start, time.Minute)
	if err != nil {
		return nil, err
	}
	var all []*consumer
	byName := map[string]*consumer{}
	for _, summary := range o.Summaries {
		current := o.Current(summary.Consumer)
		c := &consumer{
			clock: s.clock, Summary: summary, StormMinute: current.At,
			Failed:     health.Count{N: current.FailedAttempts, Unknown: summary.Handled.Unknown},
			Duplicates: health.Count{N: current.Duplicates, Unknown: summary.Handled.Unknown},
		}
		all, byName[c.Name] = append(all, c), c
	}
	for _, m := range minutes {
		c := byName[m.Consumer]
		if c == nil {
			continue
		}
		c.HandledChart.raise(s.Axis, m.At, m.Handled, "per minute")
		c.FailedChart.raise(s.Axis, m.At, m.FailedAttempts, "per minute")
		c.DuplicatesChart.raise(s.Axis, m.At, m.Duplicates, "per minute")
		// Waiting and InBroker are -1 if they are unknown.
		c.BacklogChart.raise(s.Axis, m.At, max(m.Waiting, 0)+max(m.InBroker, 0), c.backlogUnit())
	}
	slices.SortStableFunc(all, func(a, b *consumer) int { return cmp.Compare(b.Dead, a.Dead) })
	return all, nil
}

// rowsPerList is the length of the lists on a consumer's page.
const rowsPerList = 10

// consumerView is the page of one consumer.
type consumerView struct {
	*frame
	Consumer *consumer
	Concerns []*row
	Accounts *accountList
	Timers   *timerList

	// Clock is the stored timer that starts the next run of the consumer's schedule, or nil if there is none. It
	// is unrelated to the type clock, which formats times.
	Clock *inboxstore.Record
}

func (h *Handler) consumerPage(ctx context.Context, r *request) error {
	name, err := r.text("name")
	if err != nil {
		return err
	}
	r.Section, r.Title = "overview", clip(maxName, name)
	if r.Snapshot == nil { // no read of the database has succeeded yet; the overview says so
		return r.show("overview", overview{frame: r.frame})
	}
	isOwn := func(r *row) bool { return r.Consumer == name }
	h.fitCharts(ctx, r.frame, startOfRows(r.Snapshot.rowsWhere(isOwn)))
	s := r.Snapshot
	v := consumerView{frame: r.frame, Consumer: s.Consumer(name), Accounts: r.accounts(listFilter{Consumer: name}, rowsPerList)}
	if !slices.Contains(s.Consumers, v.Consumer) { // for an unknown name, s.Consumer returns a placeholder
		return noSuchConsumer()
	}
	v.Concerns = s.rowsWhere(isOwn)
	v.Timers, err = h.readTimers(ctx, r.frame, listFilter{Consumer: name}, rowsPerList)
	if err != nil {
		return err
	}
	// producers.Clock is the fixed name of a schedule's timer.
	switch clock, err := h.inbox.Load(ctx, h.pool, name, producers.Clock); {
	case err == nil:
		v.Clock = &clock.Record
	case !errors.Is(err, inboxstore.ErrNotFound):
		return err
	}
	return r.show("consumer", v)
}

func noSuchConsumer() *problem {
	return &problem{Status: http.StatusNotFound, Title: "There is no such consumer", Text: "The overview lists all consumers.", Next: "./"}
}

// retireConsumer records that a stopped consumer need not run any more, which ends the warning about it.
func (h *Handler) retireConsumer(ctx context.Context, r *request) error {
	name, err := r.text("consumer")
	if err != nil {
		return err
	}
	if r.Snapshot != nil && r.Snapshot.Consumer(name).IsRetired() {
		return &problem{Status: http.StatusConflict, Title: "Nothing changed: the consumer is already retired", Text: "It was retired after you loaded the page.", Next: "./"}
	}
	err = h.actions.Retire(ctx, h.pool, name, r.Access.Name)
	switch {
	case errors.Is(err, consumerpause.ErrNoConsumer):
		return invalid("The form does not name a consumer.")
	case errors.Is(err, actions.ErrRunning):
		return &problem{Status: http.StatusConflict, Title: "Nothing changed: the consumer is running", Text: "Only a stopped consumer can be retired.", Next: "./"}
	case err != nil:
		return err
	}
	return r.done("./")
}

package console

import (
	"cmp"
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/operator/outboxstore"
)

// maxBehind is the number of pending events that a page examines, the oldest first, to count those that
// wait behind a quarantined event.
const maxBehind = 100_000

// outboxState is the backlog of the outbox and the state of its relays, which publish the events. An event
// is in quarantine when the relays have stopped retrying it. Later events of its aggregate wait behind it.
type outboxState struct {
	*outboxstore.Status
	Total outboxstore.KindStatus // the sums over all aggregate types
	Chart series                 // the waiting events of all aggregate types over time

	// Charts holds a chart for each aggregate type.
	Charts map[string]*series

	// Trouble is the most urgent reason why events wait, or nil. It ignores the quarantine.
	Trouble *health.Concern

	// Outage and Failing are the concerns about the broker and about failing events, or nil.
	Outage, Failing *health.Concern

	// Needing counts the events that need a person.
	Needing int64

	// LastRelay is the relay that was seen last, or nil.
	LastRelay *history.Process
}

// Unpublished counts the events that wait for their turn (Pending) or for a retry (Waiting). It leaves out
// those in quarantine.
func (o *outboxState) Unpublished() int64 { return o.Total.Pending + o.Total.Waiting }

// Is reports whether Trouble is set, and has this kind.
func (o *outboxState) Is(kind health.Kind) bool { return o.Trouble != nil && o.Trouble.Kind == kind }

// addConcerns sets Trouble, Outage, Failing and Needing from the problems that package health has found.
// The most urgent concern must come first.
func (o *outboxState) addConcerns(concerns []health.Concern) {
	var waiting int64
	for i, c := range concerns {
		switch c.Kind {
		case health.NoBroker:
			o.Outage = &concerns[i]
		case health.FailingEvents:
			o.Failing = &concerns[i]
		case health.NoRelay, health.LateEvents:
		default:
			continue
		}
		o.Trouble = cmp.Or(o.Trouble, &concerns[i])
		if c.Severity == health.NeedsPerson {
			waiting += c.Count.N
		}
	}
	o.Needing = o.Total.Quarantined + min(waiting, o.Unpublished()) // two concerns may count one event
}

func (h *Handler) readOutbox(ctx context.Context, s *snapshot, overview *health.Overview) (*outboxState, error) {
	status := overview.Outbox.Status
	steps, err := h.histories.OutboxFigures(ctx, h.pool, s.Axis.start, s.Axis.Step)
	if err != nil {
		return nil, err
	}
	o := &outboxState{Status: status, Total: status.Total(), Charts: map[string]*series{}}
	for _, k := range status.Kinds {
		o.Charts[k.AggregateType] = &series{}
	}
	for _, f := range steps {
		o.Chart.add(s.Axis, f.At, f.Waiting, "waiting")
		if chart := o.Charts[f.AggregateType]; chart != nil {
			chart.add(s.Axis, f.At, f.Waiting, "waiting")
		}
	}
	o.addConcerns(overview.Concerns)
	for i, p := range s.processes {
		// A process without a consumer is a relay.
		if p.Consumer == "" && (o.LastRelay == nil || p.SeenAt.After(o.LastRelay.SeenAt)) {
			o.LastRelay = &s.processes[i]
		}
	}
	return o, nil
}

// outboxView is the page of the outbox.
type outboxView struct {
	*frame
	Quarantined []outboxstore.Record
	Pages       pager

	// Behind counts the events that wait behind each quarantined event, by its id.
	Behind map[string]int64

	// Partial is set if Behind holds only lower bounds.
	Partial bool
}

func (h *Handler) outboxPage(ctx context.Context, r *request) error {
	r.Section, r.Title = "outbox", "Outbox"
	filter, err := r.listFilter()
	if err != nil {
		return err
	}
	if r.Snapshot == nil { // no read of the database has succeeded yet; the overview says so
		return r.show("overview", overview{frame: r.frame})
	}

	// The charts get a time range that fits the start of the outbox's most urgent problem.
	h.fitCharts(ctx, r.frame, startOfRows(r.Snapshot.rowsWhere(func(r *row) bool { return r.Outbox != nil })))
	v := outboxView{frame: r.frame, Partial: r.Snapshot.Outbox.Total.Pending > maxBehind}
	quarantined, err := h.outbox.List(ctx, h.pool, outboxstore.Filter{State: outboxstore.StateQuarantined, Limit: filter.Skip + pageSize + 1})
	if err != nil {
		return err
	}
	v.Quarantined, v.Pages = pageOf(quarantined[min(filter.Skip, len(quarantined)):], "outbox", filter, pageSize)
	v.Behind, err = h.countBehind(ctx, v.Quarantined)
	if err != nil {
		return err
	}
	return r.show("outbox", v)
}

func (h *Handler) countBehind(ctx context.Context, events []outboxstore.Record) (map[string]int64, error) {
	if len(events) == 0 {
		return nil, nil
	}
	var ids []string
	for i := range events {
		ids = append(ids, events[i].ID)
	}
	var id string
	var n int64
	behind := map[string]int64{}
	rows, _ := h.pool.Query(ctx, h.sql("behind_events"), ids, maxBehind) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&id, &n}, func() error {
		behind[id] = n
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("count the events behind the quarantine: %w", err)
	}
	return behind, nil
}

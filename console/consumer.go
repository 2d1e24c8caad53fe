package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/tables/consumerpause"
)

// consumer is the summary of one consumer, with its charts.
type consumer struct {
	clock
	*health.Summary

	// StormMinute is the start of the recent minute with the most duplicates.
	StormMinute time.Time

	HandledChart, DuplicatesChart, BacklogChart series
}

// readConsumers returns all consumers, those with the most dead letters first.
func (h *Handler) readConsumers(ctx context.Context, s *snapshot, o *health.Overview) ([]*consumer, error) {
	minutes, err := h.stories.Figures(ctx, h.pool, s.Axis.start, time.Minute)
	if err != nil {
		return nil, err
	}
	var all []*consumer
	byName := map[string]*consumer{}
	for _, summary := range o.Summaries {
		c := &consumer{clock: s.clock, Summary: summary, StormMinute: o.Current(summary.Consumer).At}
		all, byName[c.Name] = append(all, c), c
	}
	for _, m := range minutes {
		c := byName[m.Consumer]
		i, ok := s.Axis.index(m.At)
		if c == nil || !ok {
			continue
		}
		// The current step is incomplete. Its busiest minute keeps a chart level.
		c.HandledChart[i] = max(c.HandledChart[i], m.Handled)
		c.DuplicatesChart[i] = max(c.DuplicatesChart[i], m.Duplicates)
		c.BacklogChart[i] = max(c.BacklogChart[i], max(m.Waiting, 0)+max(m.InBroker, 0))
	}
	slices.SortStableFunc(all, func(a, b *consumer) int { return cmp.Compare(b.Dead, a.Dead) })
	return all, nil
}

func (h *Handler) retireConsumer(ctx context.Context, r *request) error {
	name, err := r.text("consumer")
	if err != nil {
		return err
	}
	err = h.actions.Retire(ctx, h.pool, name, r.Access.Name)
	switch {
	case errors.Is(err, consumerpause.ErrNoConsumer):
		return invalid("The form does not name a consumer.")
	case errors.Is(err, actions.ErrRunning):
		return &problem{Status: http.StatusConflict, Title: "Nothing changed: the consumer runs", Text: "Only a stopped consumer can be retired.", Next: "./"}
	case err != nil:
		return err
	}
	return r.done("./")
}

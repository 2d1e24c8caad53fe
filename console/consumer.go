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

// consumer is the state of one consumer, with its concerns and charts.
type consumer struct {
	*health.Consumer
	concerns []health.Concern

	// Backlog counts the waiting messages, and Handled those of the busier of the last two minutes.
	Backlog, Handled health.Count

	// StormMinute is the start of the recent minute with the most duplicates.
	StormMinute time.Time

	HandledChart, DuplicatesChart, BacklogChart series

	// hasNoWorker is set if nothing shows that a worker runs.
	hasNoWorker bool
}

// Has reports whether the consumer has a concern of one of the kinds.
func (c *consumer) Has(kinds ...health.Kind) bool {
	return slices.ContainsFunc(c.concerns, func(found health.Concern) bool { return slices.Contains(kinds, found.Kind) })
}

// Fails reports whether the consumer's failures need a person.
func (c *consumer) Fails() bool {
	return slices.ContainsFunc(c.concerns, func(found health.Concern) bool {
		return found.Kind == health.Failing && found.Severity == health.NeedsPerson
	})
}

// Stopped reports whether the consumer's stored messages have no worker.
func (c *consumer) Stopped() bool {
	return c.IsDown() || c.hasNoWorker && (c.IsRetired() || c.Has(health.NoWorker))
}

// Rejected reports whether a dependency rejects the consumer's credentials.
func (c *consumer) Rejected() bool { return c.Has(health.Rejected) }

// readConsumers returns all consumers, those with the most dead letters first.
func (h *Handler) readConsumers(ctx context.Context, s *snapshot, state *health.State, concerns []health.Concern) ([]*consumer, error) {
	figures, err := h.stories.Figures(ctx, h.pool, s.Axis.start, time.Minute)
	if err != nil {
		return nil, err
	}
	var all []*consumer
	byName := map[string]*consumer{}
	for _, known := range state.Consumers {
		current := state.Current(known)
		c := &consumer{
			Consumer: known, Backlog: state.Backlog(known), hasNoWorker: state.HasNoWorker(known),
			Handled: state.Handled(known), StormMinute: current.At,
		}
		all, byName[c.Name] = append(all, c), c
	}
	for _, found := range concerns {
		if c := byName[found.Consumer]; c != nil {
			c.concerns = append(c.concerns, found)
		}
	}
	for _, f := range figures {
		c := byName[f.Consumer]
		i, ok := s.Axis.index(f.At)
		if c == nil || !ok {
			continue
		}
		// The current step is incomplete. Its busiest minute keeps a chart level.
		c.HandledChart[i] = max(c.HandledChart[i], f.Handled)
		c.DuplicatesChart[i] = max(c.DuplicatesChart[i], f.Duplicates)
		c.BacklogChart[i] = max(c.BacklogChart[i], max(f.Waiting, 0)+max(f.InBroker, 0))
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

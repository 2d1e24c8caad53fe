package history

import (
	"context"
	"fmt"
	"time"

	"github.com/semel-go/semel/internal/tables/activity"
)

// MaxWaiting is the highest backlog that a sample counts. A sample is one measurement of the waiting
// messages or events, which a running process records.
const MaxWaiting = activity.MaxWaiting

// Figure holds the counts of one consumer in one step of time, over all its processes. A step is an
// interval whose length the caller of [Store.Figures] chooses.
type Figure struct {
	Consumer string
	At       time.Time // the start of the step

	Handled    int64 // processed, superseded and skipped messages
	Duplicates int64
	Dead       int64 // messages that became dead letters, also again after a replay

	// FailedAttempts includes the failures that did not use up one of the message's attempts. It omits a
	// first attempt in which the handler asked for a delay.
	FailedAttempts int64

	// Unrecorded counts the attempts and outcomes that [Store.Find] cannot show, because a
	// process's buffer was full.
	Unrecorded int64

	// Waiting counts the stored messages, up to [MaxWaiting]. InBroker counts the messages
	// that wait in Kafka or RabbitMQ. Each is the last sample of the step, or -1 if unknown.
	Waiting, InBroker int64
}

// Figures returns the figures of all consumers from the step that contains since, sorted
// by consumer and time. It omits steps in which no process wrote. Step must be a positive
// multiple of a minute.
func (s Store) Figures(ctx context.Context, q Querier, since time.Time, step time.Duration) ([]Figure, error) {
	var all []Figure
	var f Figure
	r, err := s.reader(q), checkStep(step)
	if err == nil {
		err = r.each(ctx, r.sql("figures"), []any{since, int64(step / time.Minute)},
			[]any{&f.Consumer, utc{&f.At}, &f.Handled, &f.Duplicates, &f.Dead, &f.FailedAttempts, &f.Unrecorded, &f.Waiting, &f.InBroker},
			func() { all = append(all, f) })
	}
	if err != nil {
		return nil, fmt.Errorf("read the figures of consumers: %w", err)
	}
	return all, nil
}

// OutboxFigure is the highest number of unpublished events of one aggregate type in one
// step of time. It includes quarantined events.
type OutboxFigure struct {
	AggregateType string
	At            time.Time // the start of the step
	Waiting       int64
}

// OutboxFigures returns the outbox's backlog from the step that contains since, at most
// for 31 days. It is sorted by aggregate type and time, and omits steps without a backlog.
// Step must be a positive multiple of a minute.
//
// Relays take the samples. For a time without a relay, the figures count the oldest
// [MaxWaiting] events that are still unpublished.
func (s Store) OutboxFigures(ctx context.Context, q Querier, since time.Time, step time.Duration) ([]OutboxFigure, error) {
	var all []OutboxFigure
	var f OutboxFigure
	r, err := s.reader(q), checkStep(step)
	if err == nil {
		err = r.each(ctx, r.sql("outbox_figures"), []any{MaxWaiting, int64(step / time.Minute), since},
			[]any{&f.AggregateType, utc{&f.At}, &f.Waiting}, func() { all = append(all, f) })
	}
	if err != nil {
		return nil, fmt.Errorf("read the figures of the outbox: %w", err)
	}
	return all, nil
}

func checkStep(step time.Duration) error {
	if step <= 0 || step%time.Minute != 0 {
		return fmt.Errorf("step is %s; it must be a positive multiple of a minute", step)
	}
	return nil
}

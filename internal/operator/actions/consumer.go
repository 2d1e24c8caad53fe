package actions

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// ErrRunning is returned by [Store.Retire] for a consumer that runs.
var ErrRunning = errors.New("it is running: stop its processes first")

// Retire records that a consumer need not run, so that it is no longer reported as stopped. It deletes
// nothing, and the retirement ends when the consumer runs again. The error wraps [ErrRunning] for a
// running consumer, and [consumerpause.ErrNoConsumer] for an unknown one.
func (s Store) Retire(ctx context.Context, db inboxstore.DB, consumer, by string) error {
	d := audit.Decision{Action: audit.Retire, By: by, ConsumerID: dedup.ConsumerID(consumer)}
	err := s.decide(ctx, db, &d, func(tx pgx.Tx) (bool, error) {
		var running bool
		err := tx.QueryRow(ctx, s.sql("retire"), consumer).Scan(&running)
		switch {
		case errors.Is(err, pgx.ErrNoRows):
			return false, consumerpause.ErrNoConsumer
		case running:
			return false, ErrRunning
		}
		return true, err
	})
	if err != nil {
		return fmt.Errorf("retire consumer %.64q: %w", consumer, err)
	}
	return nil
}

// DecideLoss records the operator's answer to a loss. A loss usually means that the database no longer has the
// commits of acknowledged messages; [lostcommits.Loss] has the other cases. With [lostcommits.GoBack], a Kafka
// consumer reads the messages again. With [lostcommits.Accept], the consumer continues without them.
//
// DecideLoss returns [ErrUnchanged] if another decision came after l was read, or if the answer does not
// apply: see [lostcommits.Store.Decide].
func (s Store) DecideLoss(ctx context.Context, db inboxstore.DB, l lostcommits.Loss, answer lostcommits.Decision, by string) error {
	d := audit.Decision{Action: audit.GoBack, By: by, ConsumerID: dedup.ConsumerID(l.Consumer), Detail: lossDetail(l)}
	if answer == lostcommits.Accept {
		d.Action = audit.AcceptLoss
	}
	return s.decide(ctx, db, &d, func(tx pgx.Tx) (bool, error) {
		locked, err := tx.Exec(ctx, s.sql("lock_loss"), l.ID, string(l.Decision))
		if err != nil {
			return false, fmt.Errorf("lock a loss of consumer %.64q: %w", l.Consumer, err)
		}
		if locked.RowsAffected() == 0 { // the loss is gone, or no longer has the decision that the operator saw
			return false, nil // makes decide return ErrUnchanged
		}
		return s.losses.Decide(ctx, tx, l.ID, answer, by)
	})
}

// lossDetail describes a loss for the audit. For Kafka it names the offsets that the consumer has not read
// again yet, and for other sources the period of the loss.
func lossDetail(l lostcommits.Loss) string {
	if g := l.Gap; g != nil {
		place := fmt.Sprintf("group %s, topic %s, partition %d, offsets %d-%d", l.Source, g.Topic, g.Number, g.To-g.Left(), g.To-1)
		if l.Deleted {
			return "deleted by Kafka: " + place
		}
		if l.NewTopicID {
			return "new topic id: " + place
		}
		return place
	}
	const layout = "2006-01-02 15:04:05Z"
	return l.Since.UTC().Format(layout) + " to " + l.Until.UTC().Format(layout)
}

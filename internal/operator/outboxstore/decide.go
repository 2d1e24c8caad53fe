package outboxstore

import (
	"context"
	"fmt"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// Retry makes waiting or quarantined events due immediately. It resets their
// backoff and their maximum age. The relay notices within half a second.
//
// It returns the ids that it changed, in the order given. The other events were
// neither waiting nor quarantined; [Store.Load] shows their state. Under
// [outbox.Continue], later events of the aggregate are already published, so consumers
// receive the retried event after them.
func (s Store) Retry(ctx context.Context, q Querier, ids ...string) (changed []string, err error) {
	return updateEach(ctx, q, "retry", s.sql("retry"), ids)
}

// Discard marks pending, waiting or quarantined events so that they are never
// published. The relay continues with their aggregates within half a second. An
// event that the relay has already read may still be published, and its state
// then shows that.
//
// It returns the ids that it changed, in the order given. The other events may
// already be published or discarded; [Store.Load] shows their state.
func (s Store) Discard(ctx context.Context, q Querier, ids ...string) (changed []string, err error) {
	return updateEach(ctx, q, "discard", s.sql("discard"), ids)
}

// updateEach runs a statement for one event at a time. Locking several rows
// could deadlock with a relay that updates them in another order.
func updateEach(ctx context.Context, q Querier, doing, sql string, ids []string) (changed []string, err error) {
	parsed := make([]uuid.UUID, len(ids))
	for i, id := range ids {
		parsed[i], err = parseID(id)
		if err != nil {
			return nil, fmt.Errorf("%s event %.64q: %w", doing, id, err)
		}
	}
	for _, id := range parsed {
		hit, err := pgscan.All(ctx, q, pgx.RowTo[uuid.UUID], sql, id)
		if err != nil {
			return changed, fmt.Errorf("%s event %s: %w", doing, id, err)
		}
		if len(hit) > 0 {
			changed = append(changed, id.String())
		}
	}
	return changed, nil
}

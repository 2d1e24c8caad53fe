package shop

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/semel-go/semel/handler"
)

// steps is the number of five-minute steps of the history.
const steps = 24

// playHistory runs the history as fast as the consumers can. It then moves the
// recorded times apart, so that each step spans five minutes.
func (s *Shop) playHistory(ctx context.Context, ordersPerStep int) error {
	var bounds []time.Time // of the steps, by the database's clock
	for step := 0; ; step++ {
		var now time.Time
		if err := s.pool.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&now); err != nil {
			return err
		}
		bounds = append(bounds, now)
		if step == steps {
			break
		}
		if err := errors.Join(s.begin(ctx, step), s.play(ctx, step, ordersPerStep)); err != nil {
			return err
		}
	}
	// The relay reports its outage every 10 s.
	if err := s.await(ctx, `SELECT count(*) >= 3 FROM semel.activity_pauses WHERE ended_at IS NULL AND cause IN ('gate', 'broker')`); err != nil {
		return err
	}
	for _, name := range []string{shipping, billing, refunds, search, ledger} {
		if err := s.inboxOf(name).FlushActivity(ctx); err != nil {
			return err
		}
	}
	if err := s.stretch(ctx, bounds); err != nil {
		return err
	}
	return errors.Join(s.Order(ctx, 3), s.settle(ctx)) // the incidents go on
}

// begin starts the incidents of a step.
func (s *Shop) begin(ctx context.Context, step int) error {
	switch step {
	case 0:
		return errors.Join(s.restart(shipping), s.restart(billing), s.restart(refunds), s.restart(search), s.restart(ledger), s.restart(relay))
	case 4:
		s.oversized.Store(2)
	case 5:
		s.resets.Store(2)
	case 6:
		s.broken[Outage].Store(true)
	case 9:
		s.broken[BadDeploy].Store(true)
		return s.restart(shipping)
	case 13:
		s.broken[OldKey].Store(true)
	case 15:
		s.broken[NewFormat].Store(true)
	case 17:
		s.broken[NoBroker].Store(true)
	case 19:
		s.broken[Duplicates].Store(true)
		return errors.Join(s.queues[ledger].Publish(ctx, []*handler.Message{payment(firstOrder+1, 30), payment(firstOrder+2, 30), payment(firstOrder+3, 30)})...)
	}
	return nil
}

// play places the orders of a step, and waits until the services have handled them. The console computes the
// current rates from the last two steps, so their orders arrive in five portions, one for each minute. A single
// burst would show as a higher rate than the charts do.
func (s *Shop) play(ctx context.Context, step, orders int) error {
	portions := 1
	if step >= steps-2 {
		portions = 5
	}
	for ; portions > 0; portions-- {
		n := orders / portions
		if err := errors.Join(s.Order(ctx, n), s.settle(ctx)); err != nil {
			return err
		}
		orders -= n
	}
	return nil
}

// settle waits until the services that can work have no work left.
func (s *Shop) settle(ctx context.Context) error {
	for _, queue := range s.queues {
		if err := queue.Wait(ctx); err != nil {
			return err
		}
	}
	var idle []string
	for name, incident := range map[string]Incident{billing: Outage, refunds: OldKey} {
		if !s.IsBroken(incident) {
			idle = append(idle, name)
		}
	}
	return s.await(ctx, `SELECT
		NOT EXISTS (SELECT FROM semel.inbox_messages JOIN semel.consumers AS c ON c.id = consumer_id WHERE c.name = ANY ($1))
		AND ($2 OR NOT EXISTS (SELECT FROM semel.events WHERE state = 'pending'))`, idle, s.IsBroken(NoBroker))
}

// await polls a condition.
func (s *Shop) await(ctx context.Context, condition string, args ...any) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for {
		var holds bool
		if err := s.pool.QueryRow(ctx, s.qualify(condition), args...).Scan(&holds); err != nil {
			return fmt.Errorf("wait for %s: %w", condition, err)
		} else if holds {
			return nil
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// stretch moves each recorded time to the same position within its five-minute
// step. It then sums the figures again from the moved records.
func (s *Shop) stretch(ctx context.Context, bounds []time.Time) error {
	const move = `UPDATE semel.%[1]s SET %[2]s = (
			SELECT b[cardinality(b)] - interval '5 min' * (cardinality(b) - i - extract(epoch FROM %[2]s - b[i]) / extract(epoch FROM b[i + 1] - b[i]))
			FROM width_bucket(%[2]s, b) AS i)
		FROM (SELECT $1::timestamptz[] AS b) AS bounds
		WHERE %[2]s >= b[1] AND %[2]s < b[cardinality(b)]`
	for table, columns := range map[string][]string{
		"processed_messages": {"processed_at"}, "dead_letters": {"created_at", "first_failed_at", "last_failed_at"},
		"inbox_messages": {"stored_at", "parked_at"}, "outbox": {"created_at", "published_at", "quarantined_at"},
		"calls": {"created_at", "updated_at", "sent_first_at"}, "relays": {"started_at"},
		"activity_messages": {"at"}, "activity_pauses": {"began_at", "ended_at"}, "activity_processes": {"started_at", "stopped_at"},
	} {
		for _, column := range columns {
			if _, err := s.pool.Exec(ctx, s.qualify(fmt.Sprintf(move, table, column)), bounds); err != nil {
				return fmt.Errorf("move %s.%s: %w", table, column, err)
			}
		}
	}
	_, err := s.pool.Exec(ctx, s.qualify(sumFigures))
	return err
}

// sumFigures spreads the outcomes of five minutes evenly over them.
const sumFigures = `
	LOCK semel.activity_figures, semel.activity_outbox;
	DELETE FROM semel.activity_figures;
	DELETE FROM semel.activity_outbox;
	INSERT INTO semel.activity_figures (consumer_id, minute, handled, duplicates, failed, waiting)
	SELECT c.id, m,
		(SELECT count(*) / 5 FROM semel.activity_messages WHERE consumer_id = c.id AND outcome = 'processed' AND at BETWEEN m - interval '5 min' AND m),
		(SELECT count(*) / 5 FROM semel.activity_messages WHERE consumer_id = c.id AND outcome = 'duplicate' AND at BETWEEN m - interval '5 min' AND m),
		(SELECT coalesce(sum(attempts), 0) / 5 FROM semel.dead_letters WHERE consumer_id = c.id AND created_at BETWEEN m - interval '5 min' AND m),
		(SELECT count(*) FROM semel.inbox_messages WHERE consumer_id = c.id AND stored_at <= m)
	FROM semel.consumers AS c, generate_series(date_trunc('minute', now()) - interval '2 h', now(), '1 min') AS m;
	INSERT INTO semel.activity_outbox (minute, aggregatetype, waiting)
	SELECT m, aggregatetype, count(*)
	FROM generate_series(date_trunc('minute', now()) - interval '2 h', now(), '1 min') AS m
	JOIN semel.outbox ON created_at <= m AND published_at IS NULL AND quarantined_at IS NULL
	GROUP BY m, aggregatetype`

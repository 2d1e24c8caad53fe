package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/operator/history"
)

// showHistory returns the median duration of the slowest kind of search, in milliseconds.
// Each search has another id, and a new connection as semel show does.
func (b *bench) showHistory(ctx context.Context) (result, error) {
	db, err := b.fixture(ctx)
	if err != nil {
		return result{}, err
	}
	active := b.letters / 25
	if err := db.addHistories(ctx, active); err != nil {
		return result{}, err
	}
	var r result
	for _, search := range []struct {
		name     string
		id       func(n int) string
		messages int
	}{
		{"a dead message", fixtureMessageID, 1},
		{"a handled message", func(n int) string { return fixtureMessageID(b.letters + 40*n) }, 1},
		{"a key", func(n int) string { return fmt.Sprint("order-", 25*n) }, 1},
		{"a correlation id", func(n int) string { return fmt.Sprint("req-", 24*n) }, 1},
		{"a key of many messages", func(int) string { return "busy" }, min(active, 100)},
		{"nothing", func(n int) string { return fmt.Sprint("unknown-", n) }, 0},
	} {
		var ms []float64
		for round := range b.rounds {
			took, err := db.timeSearch(ctx, search.id(1+round*active/b.rounds), search.messages)
			if err != nil {
				return result{}, fmt.Errorf("find %s: %w", search.name, err)
			}
			ms = append(ms, took.Seconds()*1000)
		}
		r.value = max(r.value, median(ms))
		r.details = append(r.details, fmt.Sprintf("%s %.0f, at most %.0f", search.name, median(ms), slices.Max(ms)))
	}
	r.details = append(r.details, fmt.Sprintf("%d dead letters, %d events", b.letters, active))
	return r, nil
}

// addHistories gives the first n dead letters a failed attempt, a decision and an event each.
func (db *database) addHistories(ctx context.Context, n int) error {
	letters := fmt.Sprintf(` FROM dead_letters WHERE id <= %d ORDER BY id`, n)
	return db.exec(ctx,
		`INSERT INTO activity_messages (at, consumer_id, message_id, outcome, attempt, key, correlation_id, error)
			SELECT first_failed_at, consumer_id, message_id, 'failed', 1, 'busy', correlation_id, errors[1]`+letters,
		`INSERT INTO decisions (action, decided_by, consumer_id, message_id, dead_letter_id) SELECT 'replay', 'ann', consumer_id, message_id, id`+letters,
		fmt.Sprintf(`INSERT INTO outbox (id, aggregatetype, aggregateid, type, correlation_id, causation_id, payload, published_at)
			SELECT outbox_new_id(), 'order', encode(key, 'escape'), 'OrderPaid', correlation_id, message_text, repeat('x', %d)::bytea, now()`, payloadBytes)+letters,
		`VACUUM ANALYZE activity_messages, decisions, outbox`)
}

func (db *database) timeSearch(ctx context.Context, id string, messages int) (time.Duration, error) {
	conn, err := pgx.ConnectConfig(ctx, db.pool.Config().ConnConfig)
	if err != nil {
		return 0, err
	}
	defer func() { _ = conn.Close(ctx) }()
	began := time.Now()
	s, err := history.NewStore(db.schema).Find(ctx, conn, id)
	if err == nil && len(s.Messages) != messages {
		err = fmt.Errorf("%s has %d messages, want %d", id, len(s.Messages), messages)
	}
	return time.Since(began), err
}

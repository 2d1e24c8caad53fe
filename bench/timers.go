package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"time"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/dedup"
)

// insertTimers writes $2 timers of consumer $1 with their records, as Timers.Set does. They are
// due from $4 on, one every $5. Their set_at, which a handler sees as OccurredAt, is their due time.
const insertTimers = `
	WITH chosen AS MATERIALIZED (
		SELECT n, gen_random_uuid() AS id, now() + $4::interval + n * $5::interval AS due FROM generate_series(1, $2) AS n
	), claimed AS (
		INSERT INTO processed_messages (consumer_id, message_id, outcome) SELECT $1, id, 4 FROM chosen ORDER BY id
	)
	INSERT INTO timers (consumer_id, message_id, message_text, due_at, set_at, message_type, payload)
	SELECT $1, id, id::text, due, due, 'order.expire', convert_to(repeat('x', $3), 'UTF8') FROM chosen`

// scheduled returns a database with b.waiting timers that are due after an hour.
func (b *bench) scheduled(ctx context.Context) (*database, error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return nil, err
	}
	err = dedup.NewStore(db.schema).Register(ctx, db.pool, "bench")
	if err == nil {
		_, err = db.pool.Exec(ctx, insertTimers, dedup.ConsumerID("bench"), b.waiting, payloadBytes, time.Hour, time.Millisecond)
	}
	if err == nil {
		err = db.exec(ctx, `VACUUM ANALYZE timers, processed_messages`, `CHECKPOINT`) // otherwise the writes of the fill delay the first commits
	}
	if err != nil {
		db.drop()
		return nil, fmt.Errorf("store timers: %w", err)
	}
	return db, nil
}

// timerLatency measures how late due timers start while many others wait.
func (b *bench) timerLatency(ctx context.Context) (result, error) {
	db, err := b.scheduled(ctx)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	return b.lateness(ctx, db, func(ctx context.Context, d time.Duration) error {
		_, err := db.pool.Exec(ctx, insertTimers, dedup.ConsumerID("bench"), int(d/dueEvery), payloadBytes, time.Second, dueEvery)
		return err
	})
}

// timerOverview measures the first overview of a new console, which includes the reading of its figures.
func (b *bench) timerOverview(ctx context.Context) (result, error) {
	db, err := b.scheduled(ctx)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	var ms []float64
	for range b.rounds {
		began := time.Now()
		if err := db.firstOverview(ctx); err != nil {
			return result{}, err
		}
		ms = append(ms, time.Since(began).Seconds()*1000)
	}
	return result{value: median(ms), details: []string{
		fmt.Sprintf("median of %d new consoles, at most %.0f ms, while %d timers waited", len(ms), slices.Max(ms), b.waiting),
	}}, nil
}

func (db *database) firstOverview(ctx context.Context) error {
	h := console.New(db.pool, console.Config{Schema: db.schema, Authorize: func(*http.Request) console.Access { return console.Access{View: true} }})
	defer h.Close()
	for {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil))
		switch page := w.Body.String(); {
		case strings.Contains(page, " scheduled</small>"):
			return nil
		case !strings.Contains(page, "Counting dead letters"):
			return fmt.Errorf("the overview has status %d, and shows no timers", w.Code)
		}
	}
}

// waitingAccounts is the number of lines in accounts.page_ms.
const waitingAccounts = 10_000

// accountPages measures whole pages beside many timers and lines. Before each page the shared
// figures have expired, as for a single operator.
func (b *bench) accountPages(ctx context.Context) (result, error) {
	db, err := b.scheduled(ctx)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	err = db.exec(ctx, fmt.Sprintf(`
		INSERT INTO inbox_messages (consumer_id, message_id, ready_at, waits_for, waits_since)
		SELECT consumer_id('bench'), gen_random_uuid(), now() + interval '1 h', 'acct_' || n %% %[1]d, now() FROM generate_series(1, 3 * %[1]d) AS n`, waitingAccounts),
		`VACUUM ANALYZE inbox_messages`)
	var timer string
	if err := errors.Join(err, db.pool.QueryRow(ctx, `SELECT message_text FROM timers LIMIT 1`).Scan(&timer)); err != nil {
		return result{}, err
	}
	paths := []string{
		"/", "/waiting", "/consumer?name=bench", "/accounts", "/accounts?find=_77", "/account?consumer=bench&name=acct_7",
		"/timers", "/timers?skip=10000", "/timers?find=" + timer, "/timer?consumer=bench&id=" + timer, "/message?q=" + timer,
	}
	h := console.New(db.pool, console.Config{Schema: db.schema, Authorize: func(*http.Request) console.Access { return console.Access{View: true} }})
	defer h.Close()
	var r result
	for _, path := range paths {
		var ms []float64
		for range b.rounds {
			time.Sleep(min(b.round, 2*time.Second))
			w, began := httptest.NewRecorder(), time.Now()
			h.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
			if w.Code != http.StatusOK {
				return result{}, fmt.Errorf("%s has status %d", path, w.Code)
			}
			ms = append(ms, time.Since(began).Seconds()*1000)
		}
		if median(ms) > r.value {
			r = result{value: median(ms), details: []string{fmt.Sprintf("slowest of %d pages is %q, at most %.0f ms", len(paths), path, slices.Max(ms))}}
		}
	}
	r.details = append(r.details, fmt.Sprintf("%d timers, %d waiting accounts", b.waiting, waitingAccounts))
	return r, nil
}

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

// replayedPerSecond sizes a round of dlq.replay.vs_stored.
const replayedPerSecond = 2000

func (b *bench) letterGroups(ctx context.Context) (result, error) {
	db, store, group, err := b.largestGroup(ctx)
	if err != nil {
		return result{}, err
	}
	queries := map[string]func() error{
		"facts":  func() error { return errorOf(store.Facts(ctx, db.pool, group)) },
		"deaths": func() error { return errorOf(store.Deaths(ctx, db.pool, time.Now().Add(-6*time.Hour), group)) },
	}
	for name, f := range map[string]dlq.Filter{"all": {}, "a consumer": {Consumer: "consumer-0"}, "unowned": {Unowned: true}, "one group": {Group: group}} {
		queries["groups: "+name] = func() error { return errorOf(store.Groups(ctx, db.pool, f)) }
	}
	return b.slowest(queries)
}

func (b *bench) letterLists(ctx context.Context) (result, error) {
	db, store, group, err := b.largestGroup(ctx)
	if err != nil {
		return result{}, err
	}
	queries := map[string]func() error{}
	for name, f := range map[string]dlq.Filter{
		"all": {}, "open": {State: dlq.Open}, "resolved": {State: dlq.Resolved}, "no match": {State: dlq.Discarded},
		"a consumer and reason": {Consumer: "consumer-0", Reason: dlq.Exhausted}, "a type": {Type: "type-3"},
		"a rare owner": {Owner: "ann"}, "unowned": {State: dlq.Open, Unowned: true}, "a middle page": {Before: int64(b.letters / 2)},
		"a group": {Group: group}, "a group, oldest first": {Group: group, OldestFirst: true, After: int64(b.letters / 2)},
	} {
		queries["list: "+name] = func() error { return errorOf(store.List(ctx, db.pool, f)) }
		queries["count: "+name] = func() error { return errorOf(store.Count(ctx, db.pool, f)) }
	}
	return b.slowest(queries)
}

// largestGroup also verifies that the index of the fixture counts every letter.
func (b *bench) largestGroup(ctx context.Context) (db *database, store dlqstore.Store, id string, err error) {
	if db, err = b.fixture(ctx); err != nil {
		return nil, store, "", err
	}
	store = dlqstore.New(db.schema)
	n, err := store.Count(ctx, db.pool, dlq.Filter{})
	if err == nil && n != int64(b.letters) {
		err = fmt.Errorf("the index counts %d of %d dead letters", n, b.letters)
	}
	if err == nil {
		id, err = store.GroupOf(ctx, db.pool, 4)
	}
	return db, store, id, err
}

// slowest returns the median duration of the slowest query, in milliseconds.
func (b *bench) slowest(queries map[string]func() error) (result, error) {
	var r result
	for _, name := range slices.Sorted(maps.Keys(queries)) {
		var ms []float64
		for range b.rounds + 5 { // the server may change to a generic plan after five runs
			began := time.Now()
			if err := queries[name](); err != nil {
				return result{}, fmt.Errorf("%s: %w", name, err)
			}
			ms = append(ms, time.Since(began).Seconds()*1000)
		}
		if value := max(median(ms[:5]), median(ms[5:])); value > r.value {
			r.value, r.details = value, []string{fmt.Sprintf("slowest of %d queries is %q, at most %.0f ms", len(queries), name, slices.Max(ms))}
		}
	}
	r.details = append(r.details, fmt.Sprintf("%d dead letters, %d error patterns", b.letters, b.letters/lettersPerPattern))
	return r, nil
}

func errorOf[T any](_ T, err error) error { return err }

// bulkReplay compares a job without a rate limit with Store followed by Work, up to the committed effects.
func (b *bench) bulkReplay(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	in, err := db.inbox(db.pool, "bench", work)
	if err != nil {
		return result{}, err
	}
	n := int(replayedPerSecond * b.round.Seconds())
	replay := side{"replayed", func(ctx context.Context) (float64, error) { return db.replayAll(ctx, in, n) }}
	stored := side{"stored", func(ctx context.Context) (float64, error) { return b.throughInbox(ctx, in) }}
	r, err := b.compareWarm(ctx, ratio(rateFormat), replay, stored)
	r.details = append(r.details, fmt.Sprintf("%d dead letters a round, %d workers", n, workers))
	return r, err
}

// replayAll writes n dead letters, and returns the rate from their selection to their last effect.
func (db *database) replayAll(ctx context.Context, in *inbox.Inbox, n int) (rate float64, err error) {
	payloads, keys := make([][]byte, n), make([][]byte, n)
	ids := make([]string, n)
	for i, msg := range newMessages(n) {
		ids[i], keys[i], payloads[i] = msg.ID, msg.Key, msg.Payload
	}
	_, err = db.pool.Exec(ctx, `
		WITH letters AS (
			INSERT INTO dead_letters (consumer_id, message_id, message_text, reason, message_type, key, payload, errors)
			SELECT consumer_id('bench'), id::uuid, id, 'exhausted', 'payment.booked', key, payload, ARRAY['book payment ' || id || ': status 503']
			FROM unnest($1::text[], $2::bytea[], $3::bytea[]) AS m (id, key, payload)
			RETURNING consumer_id, message_id
		)
		INSERT INTO processed_messages (consumer_id, message_id, outcome) SELECT consumer_id, message_id, 5 FROM letters`, ids, keys, payloads)
	if err != nil {
		return 0, fmt.Errorf("write %d dead letters: %w", n, err)
	}
	ctx, stop := context.WithTimeout(ctx, drainTimeout)
	group, run := errgroup.WithContext(ctx)
	defer func() {
		stop()
		err = errors.Join(err, group.Wait())
	}()
	store, want, began := dlqjobs.New(db.schema), in.Stats().Processed+int64(n), time.Now()
	work := sync.OnceFunc(func() { group.Go(func() error { return in.Work(run) }) })
	sel, err := store.Select(run, db.pool, dlq.Filter{Consumer: "bench"})
	if err != nil {
		return 0, err
	}
	job, err := store.Start(run, db.pool, sel, dlqjobs.Config{Action: dlqjobs.Replay, Rate: -1})
	if err == nil {
		_, err = store.Drive(run, db.pool, job.ID, func(j dlqjobs.Job) {
			if j.Started > 0 { // a worker that finds nothing rests for a second, which is latency and not rate
				work()
			}
		})
	}
	for err == nil && in.Stats().Processed < want {
		time.Sleep(time.Millisecond)
		err = context.Cause(run)
	}
	return float64(n) / time.Since(began).Seconds(), err
}

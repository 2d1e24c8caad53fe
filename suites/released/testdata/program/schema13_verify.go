package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/operator/outboxstore"
)

func verify(ctx context.Context, pool *pgxpool.Pool) {
	ledger := newLedger(pool, true)
	imports := get(inbox.New(pool, "imports", post(true), importsConfig()))
	charges := newCharges(pool, true, func(id string) ([]byte, error) {
		check(false, "%s was charged before the upgrade, and is charged again", id)
		return nil, errors.ErrUnsupported
	})
	runSteps(ctx, pool, added.firstChecks)
	verifyPages(ctx, pool)
	runSteps(ctx, pool, added.checks)
	runSteps(ctx, pool, added.lastChecks)

	for _, id := range []string{"published", "quarantined", "discarded", "retried", "removed"} {
		expect(ctx, ledger, message(id, id, good), handler.Duplicate)
	}
	expect(ctx, ledger, message("retried", "retried", `{"n":"another"}`), handler.Mismatch)
	expect(ctx, ledger, inVariant("2025", good), handler.Duplicate)
	expect(ctx, ledger, inVariant("2026", `{"number":1}`), handler.Duplicate)
	expect(ctx, ledger, inVersion("version_2", 2), handler.Duplicate)
	expect(ctx, ledger, inVersion("version_1", 1), handler.Superseded)
	for _, msg := range []*handler.Message{imported("replay", "0"), imported("replay", "1"), imported("discard", "0"), imported("edit", "handled")} {
		expect(ctx, imports, msg, handler.Duplicate)
	}
	for _, kind := range added.replayedKinds {
		expect(ctx, imports, imported(kind, "0"), handler.Duplicate)
	}
	expect(ctx, charges, message("order_handled", "c1", good), handler.Duplicate)

	get(stored.RunNow(ctx, pool, "ledger", "delayed"))
	resolveCall(ctx, pool, "order_unknown")
	for _, id := range append([]string{"held_0", "order_dead", "order_unknown", "order_resolved"}, added.replays...) {
		must(stored.Replay(ctx, pool, letterOf(ctx, pool, id), "ben"))
	}
	workers := []func(context.Context) error{ledger.Work, imports.Work, charges.Work}
	for _, newInbox := range added.workers {
		workers = append(workers, newInbox(pool).Work)
	}
	stop := start(ctx, workers...)
	await(ctx, pool, `SELECT count(*) = 0 FROM semel.inbox_messages`)
	verifyJobs(ctx, pool)
	stop()
	expect(ctx, imports, imported("edit", "queued"), handler.Duplicate)
	runSteps(ctx, pool, added.afterWork)

	verifyEffects(ctx, pool)
	verifyEvents(ctx, pool)
}

// verifyPages opens the addresses that an operator may have saved.
func verifyPages(ctx context.Context, pool *pgxpool.Pool) {
	h := console.New(pool, console.Config{Authorize: func(*http.Request) console.Access { return console.Access{View: true} }})
	defer h.Close()
	addresses := []string{
		"/", "/dead", "/outbox", "/calls", "/decisions", "/message?q=edit_handled",
		fmt.Sprint("/message?letter=", letterOf(ctx, pool, "held_0")),
		fmt.Sprint("/job?id=", jobOf(ctx, pool, "running").ID),
		"/cause?id=" + get(letters.Groups(ctx, pool, dlq.Filter{})).List[0].ID,
	}
	for _, pages := range added.pages {
		addresses = append(addresses, pages(ctx, pool)...)
	}
	for _, address := range addresses {
		answer := httptest.NewRecorder()
		h.ServeHTTP(answer, httptest.NewRequestWithContext(ctx, http.MethodGet, address, nil))
		check(answer.Code == http.StatusOK, "the console answers %s with %d", address, answer.Code)
	}
}

// verifyJobs finishes the interrupted jobs. Their tries must be handled already,
// because their time to wait has expired in an old dump.
func verifyJobs(ctx context.Context, pool *pgxpool.Pool) {
	get(repairs.Resume(ctx, pool, jobOf(ctx, pool, "stopped").ID, "cleo"))
	for _, kind := range []string{"running", "stopped"} {
		finishJob(ctx, pool, jobOf(ctx, pool, kind).ID)
		awaitEmpty(ctx, pool, "imports")
		job := jobOf(ctx, pool, kind)
		check(job.Handled == 2, "the %s job has handled %d letters, want 2", kind, job.Handled)
	}
}

func jobOf(ctx context.Context, pool *pgxpool.Pool, kind string) dlqjobs.Job {
	jobs := get(repairs.Jobs(ctx, pool, dlqjobs.JobFilter{}))
	i := slices.IndexFunc(jobs, func(job dlqjobs.Job) bool { return job.Filter.Type == kind })
	check(i >= 0, "the %s job is missing", kind)
	return jobs[i]
}

// verifyEffects checks that each message took effect once, with its payload, in the order of its key.
func verifyEffects(ctx context.Context, pool *pgxpool.Pool) {
	want := map[string]string{
		"published": good, "quarantined": good, "discarded": good, "retried": good, "variant_0": good, "version_2": good,
		"held_0": bad, "held_1": good, "held_2": good, "delayed": busy, storedID: good,
		"replay_0": bad, "replay_1": bad, "discard_1": bad, "edit_handled": edited, "edit_queued": edited,
		"running_0": bad, "running_1": bad, "stopped_0": bad, "stopped_1": bad,
		"order_handled": good, "order_dead": bad, "order_unknown": good, "order_resolved": good,
	}
	maps.Copy(want, added.effects)
	var id, key, payload string
	byKey := map[string][]string{}
	rows := get(pool.Query(ctx, `SELECT id, key, payload FROM postings ORDER BY seq`))
	get(pgx.ForEachRow(rows, []any{&id, &key, &payload}, func() error {
		check(want[id] != "", "message %s took effect once too often", id)
		check(want[id] == payload, "message %s took effect with %s, want %s", id, payload, want[id])
		delete(want, id)
		byKey[key] = append(byKey[key], id)
		return nil
	}))
	check(len(want) == 0, "these messages took no effect: %v", slices.Sorted(maps.Keys(want)))
	for _, ids := range byKey {
		check(slices.IsSorted(ids), "the messages of a key took effect in the order %v", ids)
	}
}

// verifyEvents checks that a relay publishes exactly the events that were neither published nor discarded.
func verifyEvents(ctx context.Context, pool *pgxpool.Pool) {
	quarantined := get(events.List(ctx, pool, outboxstore.Filter{State: outboxstore.StateQuarantined}))
	check(len(quarantined) == 1, "%d events are quarantined, want 1", len(quarantined))
	get(events.Retry(ctx, pool, quarantined[0].ID))

	var mu sync.Mutex
	byID := map[string]string{} // a relay may publish an event twice
	relay := newRelay(pool, func(msg *handler.Message) error {
		mu.Lock()
		defer mu.Unlock()
		byID[msg.ID] = string(msg.Key) + " " + string(msg.Payload)
		return nil
	})
	stop := start(ctx, relay.Run)
	await(ctx, pool, `SELECT count(*) = 0 FROM semel.outbox WHERE published_at IS NULL AND discarded_at IS NULL`)
	stop()

	finished := append([]string{"published", "discarded", "variant_0", "version_2"}, added.published...)
	rows := get(pool.Query(ctx, `SELECT key || ' ' || payload FROM postings WHERE id <> ALL ($1)`, finished))
	want := append(get(pgx.CollectRows(rows, pgx.RowTo[string])), "encoded "+good)
	slices.Sort(want)
	published := slices.Sorted(maps.Values(byID))
	check(slices.Equal(published, want), "the relay published %q, want %q", published, want)
}

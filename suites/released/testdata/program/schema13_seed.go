package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/outbox"
)

const storedID = "0193c000-0000-7000-8000-000000000001"

func seed(ctx context.Context, pool *pgxpool.Pool) {
	get(pool.Exec(ctx, `CREATE TABLE postings (seq bigserial PRIMARY KEY, id text NOT NULL, key text NOT NULL, payload text NOT NULL)`))
	seedLedger(ctx, pool)
	runSteps(ctx, pool, added.beforeRelay)
	seedOutbox(ctx, pool)
	runSteps(ctx, pool, added.afterRelay)
	seedFinishedRepairs(ctx, pool)
	runSteps(ctx, pool, added.afterRepairs)
	seedIndex(ctx, pool)
	seedUnfinishedRepairs(ctx, pool)
	seedCalls(ctx, pool)
	runSteps(ctx, pool, added.seeds)
	runSteps(ctx, pool, added.lastSeeds)
}

func seedLedger(ctx context.Context, pool *pgxpool.Pool) {
	in := newLedger(pool, false)
	for _, id := range []string{"published", "quarantined", "discarded", "retried"} { // the fates of their events
		expect(ctx, in, message(id, id, good), handler.Processed)
	}
	expect(ctx, in, message("published", "published", `{"n":"another"}`), handler.Mismatch)
	expect(ctx, in, inVariant("2025", good), handler.Processed)
	expect(ctx, in, inVersion("version_2", 2), handler.Processed)

	expect(ctx, in, detailed("held_0", "held", bad), handler.Dead)
	expect(ctx, in, message("held_1", "held", good), handler.Stored)
	expect(ctx, in, message("held_2", "held", good), handler.Stored)
	expect(ctx, in, message("delayed", "delayed", busy), handler.Stored)
	get(in.Store(ctx, detailed(storedID, "stored", good)))

	get(in.Store(ctx, message("removed", "removed", good)))
	get(stored.Remove(ctx, pool, []inboxstore.Record{get(stored.Load(ctx, pool, "ledger", "removed")).Record}, "ann"))
	must(audit.Store{}.Record(ctx, pool, audit.Decision{Action: audit.Look, By: "cleo", LetterID: letterOf(ctx, pool, "held_0"), Detail: "payload"}))
}

// seedOutbox publishes the events so far, except three. Later events stay pending.
func seedOutbox(ctx context.Context, pool *pgxpool.Pool) {
	relay := newRelay(pool, func(msg *handler.Message) error {
		switch string(msg.Key) {
		case "quarantined", "discarded", "retried":
			return handler.Permanent(errors.New("the broker refuses it"))
		}
		return nil
	})
	stop := start(ctx, relay.Run)
	await(ctx, pool, `SELECT count(*) = 0 FROM semel.outbox WHERE published_at IS NULL AND quarantined_at IS NULL`)
	stop()

	discarded := get(events.List(ctx, pool, outboxstore.Filter{AggregateID: "discarded"}))[0].ID
	retried := get(events.List(ctx, pool, outboxstore.Filter{AggregateID: "retried"}))[0].ID
	get(events.Discard(ctx, pool, discarded))
	get(events.Retry(ctx, pool, retried))
	must(audit.Store{}.Record(ctx, pool,
		audit.Decision{Action: audit.DiscardEvent, By: "ann", EventID: discarded},
		audit.Decision{Action: audit.RetryEvent, By: "ann", EventID: retried}))

	must(pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		msg := detailed("", "encoded", good)
		return outbox.NewWriter("").WithCodec(reversed{}).Write(ctx, tx, outbox.Event{
			AggregateType: "account", AggregateID: "encoded", Type: "Opened", Payload: msg.Payload, Headers: msg.Headers[:1],
			Version: msg.Version, OccurredAt: msg.OccurredAt, ContentType: msg.ContentType,
			CorrelationID: msg.CorrelationID, CausationID: msg.CausationID, Source: msg.Source,
		})
	}))
}

// seedFinishedRepairs runs one job of each action and an edit to their end. Its worker records the activity.
func seedFinishedRepairs(ctx context.Context, pool *pgxpool.Pool) {
	broken := get(inbox.New(pool, "imports", post(false), importsConfig()))
	for _, kind := range slices.Concat([]string{"replay"}, added.replayedKinds, []string{"discard", "assign"}) {
		expect(ctx, broken, imported(kind, "0"), handler.Dead)
		expect(ctx, broken, imported(kind, "1"), handler.Dead)
	}
	expect(ctx, broken, imported("edit", "handled"), handler.Dead)

	// The first edit and the first replay fail again.
	stop := start(ctx, broken.Work)
	must(repairs.Edit(ctx, pool, letterOf(ctx, pool, "edit_handled"), []byte(bad), "ann"))
	awaitEmpty(ctx, pool, "imports")
	failing := startJob(ctx, pool, "replay", dlqjobs.Config{Action: dlqjobs.Replay, By: "ann", Try: 1})
	failing = get(repairs.Drive(ctx, pool, failing.ID, nil))
	check(failing.Cause == dlqjobs.TryFailed, "the failing job is %s (%s)", failing.State, failing.Cause)
	stop()

	// The breaker is open at first, so the worker records a pause.
	gate := breaker.New("bank", breaker.Config{Failures: 1, OpenFor: 500 * time.Millisecond})
	_ = gate.Do(ctx, func(context.Context) error { return errors.New("the bank is unavailable") })
	cfg := importsConfig()
	cfg.Gates = []*breaker.Breaker{gate}
	cfg.Prepare = func(ctx context.Context, _ *handler.Message) error {
		return gate.Do(ctx, func(context.Context) error { return nil })
	}
	stop = start(ctx, get(inbox.New(pool, "imports", added.healedImports, cfg)).Work)
	must(repairs.Edit(ctx, pool, letterOf(ctx, pool, "edit_handled"), []byte(edited), "ben"))
	finishJob(ctx, pool, startJob(ctx, pool, "replay", dlqjobs.Config{Action: dlqjobs.Replay, By: "ben", Try: 1, Rate: 12.5, MaxFailures: 3}).ID)
	for _, kind := range added.replayedKinds {
		finishJob(ctx, pool, startJob(ctx, pool, kind, dlqjobs.Config{Action: dlqjobs.Replay, By: "ben"}).ID)
	}
	awaitEmpty(ctx, pool, "imports")
	stop()

	get(letters.Purge(ctx, pool, dlqstore.PurgeConfig{Consumer: "imports", RedactAfter: time.Microsecond}))
	finishJob(ctx, pool, startJob(ctx, pool, "discard", dlqjobs.Config{Action: dlqjobs.Discard, By: "ann"}).ID)
	finishJob(ctx, pool, startJob(ctx, pool, "assign", dlqjobs.Config{Action: dlqjobs.Assign, By: "ann", Owner: "cleo"}).ID)
}

// seedIndex changes one letter 128 times, because each 128th change fills the index of the groups.
// The letters after that are still unindexed, so the dump has both forms.
func seedIndex(ctx context.Context, pool *pgxpool.Pool) {
	id := letterOf(ctx, pool, "published")
	for range 64 {
		get(letters.Assign(ctx, pool, "ben", id))
		get(letters.Assign(ctx, pool, "ann", id))
	}
}

// seedUnfinishedRepairs leaves a running job, a stopped job, an edit and a reopened letter that wait for a worker.
func seedUnfinishedRepairs(ctx context.Context, pool *pgxpool.Pool) {
	in := get(inbox.New(pool, "imports", post(false), importsConfig()))
	for _, kind := range []string{"running", "stopped"} {
		expect(ctx, in, imported(kind, "0"), handler.Dead)
		expect(ctx, in, imported(kind, "1"), handler.Dead)
	}
	expect(ctx, in, imported("edit", "queued"), handler.Dead)

	interruptJob(ctx, pool, "running")
	get(repairs.Stop(ctx, pool, interruptJob(ctx, pool, "stopped"), "ben"))
	must(repairs.Edit(ctx, pool, letterOf(ctx, pool, "edit_queued"), []byte(edited), "ann"))
	must(stored.Reopen(ctx, pool, letterOf(ctx, pool, "discard_1"), "ben"))
}

// seedCalls leaves a handled charge, a charge whose handler failed, and two charges without an answer.
// An operator has resolved one of those.
func seedCalls(ctx context.Context, pool *pgxpool.Pool) {
	in := newCharges(pool, false, func(id string) ([]byte, error) {
		if unanswered(id) {
			return nil, errors.New("the connection broke")
		}
		return []byte("ch_" + id), nil
	})
	expect(ctx, in, message("order_handled", "c1", good), handler.Processed)
	expect(ctx, in, message("order_dead", "c2", bad), handler.Dead)
	get(in.Store(ctx, message("order_unknown", "c3", good)))
	get(in.Store(ctx, message("order_resolved", "c4", good)))
	stop := start(ctx, in.Work)
	await(ctx, pool, `SELECT count(*) = 2 FROM semel.dead_letters WHERE reason = 'call_unknown'`)
	stop()
	resolveCall(ctx, pool, "order_resolved")
}

func resolveCall(ctx context.Context, pool *pgxpool.Pool, messageID string) {
	await(ctx, pool, `SELECT bool_and(deadline < now()) FROM semel.calls WHERE state = 4`)
	call := get(callstore.New("").List(ctx, pool, callstore.Filter{Message: messageID}))[0]
	changed := get(callstore.New("").Resolve(ctx, pool, callstore.Resolution{Decision: callstore.WasDone, Result: []byte("ch_" + messageID), By: "ann"}, call.Ref))
	check(len(changed) == 1, "the call of %s cannot be resolved", messageID)
	must(audit.Store{}.Record(ctx, pool, audit.Decision{Action: audit.ResolveCall, By: "ann", LetterID: call.LetterID, Detail: "charge: done"}))
}

func startJob(ctx context.Context, pool *pgxpool.Pool, kind string, cfg dlqjobs.Config) dlqjobs.Job {
	selection := get(repairs.Select(ctx, pool, dlq.Filter{Consumer: "imports", Type: kind}))
	return get(repairs.Start(ctx, pool, selection, cfg))
}

func finishJob(ctx context.Context, pool *pgxpool.Pool, id int64) {
	job := get(repairs.Drive(ctx, pool, id, nil))
	check(job.State == dlqjobs.Done && job.Started == 2, "job %d is %s (%s) after %d of 2 letters", id, job.State, job.Cause, job.Started)
}

// interruptJob starts a job and cancels its driver after the first letter. It returns the job's id.
func interruptJob(ctx context.Context, pool *pgxpool.Pool, kind string) int64 {
	job := startJob(ctx, pool, kind, dlqjobs.Config{Action: dlqjobs.Replay, By: "ann", Try: 1})
	driving, cancel := context.WithCancel(ctx)
	defer cancel()
	job, err := repairs.Drive(driving, pool, job.ID, func(job dlqjobs.Job) {
		if job.Started == 1 {
			cancel()
		}
	})
	check(errors.Is(err, context.Canceled) && job.Started == 1, "job %d has started %d letters; error: %v", job.ID, job.Started, err)
	return job.ID
}

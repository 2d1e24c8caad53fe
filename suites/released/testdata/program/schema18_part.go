package main

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/audit"
)

func init() {
	commands["crash"] = crash

	added.beforeRelay = append(added.beforeRelay, seedRecords)
	added.afterRelay = append(added.afterRelay, seedArchive)
	added.afterRepairs = append(added.afterRepairs, seedPanics)
	added.seeds = append(added.seeds, seedInvoices, seedCrashes, seedService)
	added.lastSeeds = slices.Insert(added.lastSeeds, 0, hideHost)
	added.replayedKinds = append(added.replayedKinds, "skip")
	added.healedImports = handler.Mux(map[string]handler.Func{"skip": handler.Skip}, added.healedImports)

	added.lists = append(added.lists, listConsumers)

	added.lastChecks = append(added.lastChecks, verifyCrashes, verifyPanics, verifyArchive, verifyService, verifyRecords)
	added.afterWork = append(added.afterWork, verifyJobResults, verifyAlias)
	added.pages = append(added.pages, func(context.Context, *pgxpool.Pool) []string {
		return []string{"/pause?consumer=payments", "/waiting?consumer=refunds"}
	})
	added.replays = append(added.replays, "invoice_dead")
	added.workers = append(added.workers, func(pool *pgxpool.Pool) *inbox.Inbox { return newInvoices(pool, true) })
	added.published = append(added.published, "archived", "property_id", positioned().ID)
	maps.Copy(added.effects, map[string]string{
		"archived": good, "property_id": good, "": good, "invoice_dead": bad,
		"shipping_0": good, "shipping_1": good, "shipping_2": good, "accepted_0": good, "accepted_2": good,
		"returning_0": good, "returning_1": good, "returning_2": good, "undecided_0": good, "undecided_1": good, "undecided_2": good,
	})
}

// positioned returns a Kafka record without an id, which is recorded under its position.
func positioned() *handler.Message {
	msg := message("", "positioned", good)
	msg.Origin = handler.Origin{Transport: "kafka", Topic: "postings", Partition: 3, Offset: 43, Position: "AAECAwQFBgcICQoLDA0ODw/3/43"}
	return msg
}

// seedRecords adds to the ledger a message for the archive, one without an id, one with two ids, and a decision.
func seedRecords(ctx context.Context, pool *pgxpool.Pool) {
	in := newLedger(pool, false)
	expect(ctx, in, message("archived", "archived", good), handler.Processed)
	expect(ctx, in, positioned(), handler.Processed)
	twoIDs := message("property_id", "two_ids", good)
	twoIDs.AliasID = "header_id"
	expect(ctx, in, twoIDs, handler.Processed)
	must(audit.Store{}.Record(ctx, pool, audit.Decision{Action: audit.RunNow, By: "cleo", ConsumerID: dedup.ConsumerID("ledger"), Detail: "delayed"}))
}

// hideHost renames the processes, because the name of their host does not belong in the dump.
func hideHost(ctx context.Context, pool *pgxpool.Pool) {
	get(pool.Exec(ctx, `UPDATE semel.activity_processes SET name = 'host/1' WHERE consumer_id IS NOT NULL`))
}

func verifyRecords(ctx context.Context, pool *pgxpool.Pool) {
	in := newLedger(pool, true)
	expect(ctx, in, message("archived", "archived", good), handler.Duplicate)
	expect(ctx, in, positioned(), handler.Duplicate)
}

// verifyJobResults checks that the first job keeps its result, although a later one has repaired the letter.
func verifyJobResults(ctx context.Context, pool *pgxpool.Pool) {
	jobs := get(repairs.Jobs(ctx, pool, dlqjobs.JobFilter{}))
	failed := slices.IndexFunc(jobs, func(job dlqjobs.Job) bool { return job.Cause == dlqjobs.TryFailed })
	check(failed >= 0 && jobs[failed].DiedAgain == 1 && jobs[failed].Handled == 0, "the failed job has lost its result")
	check(jobOf(ctx, pool, "skip").Skipped == 2, "the job of the skipped letters has lost its results")
}

func verifyAlias(ctx context.Context, pool *pgxpool.Pool) {
	expect(ctx, newLedger(pool, true), message("header_id", "two_ids", good), handler.Dead) // its id is on record as an alias
}

package main

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
)

const (
	noteOfLetter = "the customer has withdrawn it"
	noteOfJob    = "the campaign has ended"
)

// seedNotes leaves a discard with a note, and a job with a note that selects by key and time.
// Operators have stopped that job, continued it, and stopped it again.
func seedNotes(ctx context.Context, pool *pgxpool.Pool) {
	in := get(inbox.New(pool, "coupons", post(false), inbox.Config{Retention: inbox.KeepForever}))
	for _, letter := range [][2]string{{"noted_0", "spring"}, {"noted_1", "spring"}, {"noted_kept", "summer"}, {"noted_single", "autumn"}} {
		msg := message(letter[0], letter[1], bad)
		msg.Type = "noted"
		expect(ctx, in, msg, handler.Dead)
	}
	command(ctx, 0, "dlq", "discard", fmt.Sprint(letterOf(ctx, pool, "noted_single")), "-why", noteOfLetter, "-yes", "-by", "ann")

	selection := get(repairs.Select(ctx, pool, dlq.Filter{
		Consumer: "coupons", Type: "noted", Key: "spring",
		Since: time.Date(2000, 1, 2, 3, 4, 5, 0, time.UTC), Until: time.Date(2200, 1, 2, 3, 4, 5, 0, time.UTC),
	}))
	job := get(repairs.Start(ctx, pool, selection, dlqjobs.Config{Action: dlqjobs.Discard, By: "ann", Note: noteOfJob}))
	get(repairs.Stop(ctx, pool, job.ID, "ben"))
	get(repairs.Resume(ctx, pool, job.ID, "cleo"))
	get(repairs.Stop(ctx, pool, job.ID, "ben"))
}

// verifyNotes finishes the job, and checks that the history of each discarded letter has its note.
func verifyNotes(ctx context.Context, pool *pgxpool.Pool) {
	id := jobOf(ctx, pool, "noted").ID
	get(repairs.Resume(ctx, pool, id, "cleo"))
	finishJob(ctx, pool, id)

	for messageID, note := range map[string]string{"noted_0": noteOfJob, "noted_1": noteOfJob, "noted_single": noteOfLetter} {
		history := command(ctx, 0, "show", messageID, "-json")
		check(bytes.Contains(history, []byte(note)), "the history of %s lacks its note:\n%s", messageID, history)
	}
	open := get(letters.List(ctx, pool, dlq.Filter{Consumer: "coupons", State: dlq.Open}))
	check(len(open) == 1 && open[0].Message.ID == "noted_kept", "the job has left %d open letters, want only noted_kept", len(open))
}

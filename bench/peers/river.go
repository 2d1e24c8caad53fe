package main

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
)

// These are the settings of River's own benchmark, cmd/river/riverbench.
const (
	riverWorkers      = 2000
	riverCooldown     = 2 * time.Millisecond
	riverPollInterval = 20 * time.Millisecond
)

// riverSide omits two faster options. InsertManyFast fails on a duplicate. The batch
// completer commits after the handler, so a crash between the two would repeat the effect.
func riverSide() side {
	return side{
		name:    "peers.river",
		modules: []string{"github.com/riverqueue/river"},
		settings: fmt.Sprintf("InsertMany, unique by message id, JobCompleteTx, MaxWorkers %d, FetchCooldown %s, FetchPollInterval %s",
			riverWorkers, riverCooldown, riverPollInterval),
		timed:   "store the jobs; fetch them; update, complete the job, commit",
		poll:    100,
		backlog: 3000,
		match:   semelStored(maxBatch, 1).name,
		start:   startRiver,
	}
}

// Kind implements [river.JobArgs].
func (payment) Kind() string { return "payment" }

func startRiver(ctx context.Context, db *database) (deliverFunc, error) {
	driver := riverpgxv5.New(db.pool)
	migrator, err := rivermigrate.New(driver, &rivermigrate.Config{Logger: errorLogger()})
	if err != nil {
		return nil, err
	}
	if _, err := migrator.Migrate(ctx, rivermigrate.DirectionUp, nil); err != nil {
		return nil, err
	}
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(ctx context.Context, job *river.Job[payment]) error {
		defer db.handled.Add(1)
		return pgx.BeginFunc(ctx, db.pool, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, updateAccount, job.Args.Account); err != nil {
				return err
			}
			_, err := river.JobCompleteTx[*riverpgxv5.Driver](ctx, tx, job)
			return err
		})
	}))
	client, err := river.NewClient(driver, &river.Config{
		FetchCooldown:     riverCooldown,
		FetchPollInterval: riverPollInterval,
		Queues:            map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: riverWorkers}},
		Workers:           workers,
		Logger:            errorLogger(),
	})
	if err != nil {
		return nil, err
	}
	db.stop = client.Stop
	unique := &river.InsertOpts{UniqueOpts: river.UniqueOpts{ByArgs: true}}
	return func(ctx context.Context, payments []payment) error {
		jobs := make([]river.InsertManyParams, len(payments))
		for i, p := range payments {
			jobs[i] = river.InsertManyParams{Args: p, InsertOpts: unique}
		}
		_, err := client.InsertMany(ctx, jobs)
		return err
	}, client.Start(ctx)
}

//go:build !untyped

package main

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/jobs"
	"github.com/semel-go/semel/provider"
)

// typedJobs is [database.untypedJobs] with package jobs.
func (db *database) typedJobs() jobForm {
	queue := jobs.NewQueue("bench", inbox.Config{Schema: db.schema})
	kind := jobs.Define(queue, jobType, jobs.Spec[job]{ID: func(j job) string { return j.ID }})
	return jobForm{
		add: func(ctx context.Context, tx pgx.Tx, j job) error {
			_, err := kind.Add(ctx, tx, j) // a job that was not added is missing among the effects
			return err
		},
		handler: queue.Consumer(kind.Handle(runJob)).Handler,
	}
}

// typedCall is [database.untypedCall] with package provider.
func (db *database) typedCall(server testServer) (handler.Func, error) {
	p, err := provider.New(db.pool, provider.Config{
		URL: server.URL, KeyHeader: "Idempotency-Key", Calls: calls.Options{KeyTTL: time.Hour},
		Ledger:    calls.Config{Schema: db.schema, Logger: silent()},
		Transport: httpbreaker.Config{Base: server.Client().Transport, Logger: silent()},
	})
	if err != nil {
		return nil, err
	}
	call := provider.Call[booking, confirmation]{
		Request: func(value booking) provider.Request { return provider.Request{Body: value} },
		Then:    bookConfirmed,
	}
	return call.At(p).Func(), nil
}

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// jobType is the type of the jobs, and of the timers that they are compared with.
const jobType = "book"

// job is the payload of a job.
type job struct {
	ID string `json:"id"`
	booking
}

// jobOf returns a job with the id and the account of msg, whose JSON is as long as the payload of msg.
func jobOf(msg *handler.Message) job {
	const withoutValues = `{"id":"","account":,"amount":1,"reference":""}`
	account, _ := strconv.Atoi(string(msg.Key)) // Validate refuses a zero
	rest := len(msg.Payload) - len(withoutValues) - len(msg.ID) - len(msg.Key)
	end := len(msg.Payload) - len(`"}`)
	return job{ID: msg.ID, booking: booking{Account: account, Amount: 1, Reference: string(msg.Payload[end-rest : end])}}
}

func runJob(ctx context.Context, tx pgx.Tx, j job, _ *handler.Message) error { return j.book(ctx, tx) }

// jobForm is a way to add jobs for the consumer "bench", and to handle them.
type jobForm struct {
	add     func(context.Context, pgx.Tx, job) error
	handler handler.Func
}

// adding returns a function that adds the job of a message, in a transaction of its own.
func (db *database) adding(form jobForm) handleFunc {
	return func(ctx context.Context, msg *handler.Message) error {
		return pgx.BeginFunc(ctx, db.pool, func(tx pgx.Tx) error { return form.add(ctx, tx, jobOf(msg)) })
	}
}

// untypedJobs returns jobs that are timers with a JSON payload.
func (db *database) untypedJobs() jobForm {
	timers := inbox.NewTimers(db.schema, "bench")
	return jobForm{
		add: func(ctx context.Context, tx pgx.Tx, j job) error {
			payload, err := json.Marshal(j)
			if err != nil {
				return err
			}
			return timers.Set(ctx, tx, inbox.Timer{ID: jobType + ":" + j.ID, Type: jobType, Payload: payload})
		},
		handler: handler.Mux(map[string]handler.Func{jobType: handler.JSON(runJob)}, nil),
	}
}

// jobsAgainstTimers compares a kind of package jobs with timers that carry the same values.
func (b *bench) jobsAgainstTimers(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	sideOf := func(name string, form jobForm) side {
		return db.checked(side{name, func(ctx context.Context) (float64, error) { return b.addAndRun(ctx, db, form) }})
	}
	r, err := b.compareWarm(ctx, ratio(rateFormat), sideOf("typed", db.typedJobs()), sideOf("untyped", db.untypedJobs()))
	r.details = append(r.details, fmt.Sprintf("%d workers", workers), fmt.Sprintf("%d bytes", b.payload))
	return r, err
}

// addAndRun adds jobs for half a round, runs them, and returns the jobs per second of both phases together.
// The phases do not overlap, because a running worker would look for the last jobs up to a second later.
func (b *bench) addAndRun(ctx context.Context, db *database, form jobForm) (float64, error) {
	if err := db.exec(ctx, `TRUNCATE inbox_messages, processed_messages`); err != nil {
		return 0, err
	}
	before, began := db.expected.Load(), time.Now()
	if _, err := rate(ctx, workers, b.round/2, b.fresh, db.counting(db.adding(form))); err != nil {
		return 0, err
	}
	added := db.expected.Load() - before
	if err := db.runJobs(ctx, form, added); err != nil {
		return 0, err
	}
	return float64(added) / time.Since(began).Seconds(), nil
}

// runJobs runs a worker until n jobs have finished.
func (db *database) runJobs(ctx context.Context, form jobForm, n int64) error {
	ctx, stop := context.WithTimeout(ctx, drainTimeout)
	defer stop()
	var finished atomic.Int64
	in, err := inbox.New(db.pool, "bench", form.handler, inbox.Config{
		Schema: db.schema, Logger: silent(), Workers: workers,
		Observer: inbox.ObserverFunc(func(_ context.Context, e inbox.Event) {
			if e.Kind == inbox.Settled && finished.Add(1) == n {
				stop()
			}
		}),
	})
	if err != nil {
		return err
	}
	if err := in.Work(ctx); err != nil {
		return err
	}
	if finished.Load() != n {
		return fmt.Errorf("%d jobs were added, and %d of them finished within %s", n, finished.Load(), drainTimeout)
	}
	return nil
}

// confirmation is the decoded [receipt].
type confirmation struct {
	Status string `json:"status"`
}

func bookConfirmed(ctx context.Context, tx pgx.Tx, value booking, result confirmation, _ *handler.Message) error {
	if result.Status != "booked" {
		return handler.Permanent(errors.New("the handler did not get the provider's receipt"))
	}
	return value.book(ctx, tx)
}

// untypedCall returns a call through calls.Step. Like a typed call, it uses a circuit breaker, encodes
// the request, and decodes the result.
func (db *database) untypedCall(server testServer) (handler.Func, error) {
	ledger, err := calls.New(db.pool, calls.Config{Schema: db.schema, Logger: silent()})
	if err != nil {
		return nil, err
	}
	client := httpbreaker.New(httpbreaker.Config{Base: server.Client().Transport, Logger: silent()}).Client()
	send := func(ctx context.Context, key string, value booking) ([]byte, error) {
		return postChecked(ctx, client, server.URL, key, value)
	}
	return handler.Prepared(
		calls.Step(ledger, "book", send, calls.Options{KeyTTL: time.Hour}),
		func(ctx context.Context, tx pgx.Tx, value booking, stored []byte, msg *handler.Message) error {
			var result confirmation
			if err := json.Unmarshal(stored, &result); err != nil {
				return handler.Permanent(err)
			}
			return bookConfirmed(ctx, tx, value, result, msg)
		}), nil
}

func postChecked(ctx context.Context, client *http.Client, url, key string, value booking) ([]byte, error) {
	body, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", key)
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	if err := httpbreaker.Check(resp); err != nil {
		return nil, err
	}
	return io.ReadAll(resp.Body)
}

// callAgainstStep compares a call of package provider with the same call through calls.Step.
func (b *bench) callAgainstStep(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	server := newProvider()
	defer server.Close()
	typed, errTyped := db.typedCall(server)
	untyped, errUntyped := db.untypedCall(server)
	if err := errors.Join(errTyped, errUntyped); err != nil {
		return result{}, err
	}

	sideOf := func(name string, h handler.Func) side {
		return db.checked(side{name, func(ctx context.Context) (float64, error) {
			in, err := db.inbox(db.pool, "bench", h)
			if err != nil {
				return 0, err
			}
			return rate(ctx, workers, b.round, b.fresh, db.counting(expect(handler.Processed, in.Process)))
		}})
	}
	r, err := b.compareWarm(ctx, ratio(rateFormat), sideOf("typed", typed), sideOf("untyped", untyped))
	r.details = append(r.details, fmt.Sprintf("%d workers", workers), fmt.Sprintf("%d bytes", b.payload))
	return r, err
}

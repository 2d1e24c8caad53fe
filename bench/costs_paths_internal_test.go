package main

import (
	"context"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/memory"
)

// costPath is a row of the table of costs.
type costPath struct {
	name string
	open openPath
}

// openPath sets a path up. Both databases have the same schema, but only the traffic of watched counts.
type openPath func(t *testing.T, plain, watched *database) prepareRound

// prepareRound does the work of a round that does not count, and returns the work that does.
type prepareRound func(msgs []*handler.Message) (counted func())

func costPaths() []costPath {
	batches := inbox.Config{MaxBatch: setSize}
	return []costPath{
		{"handwritten", byHand(work, false)},
		{"handwritten_duplicate", byHand(work, true)},
		{"handwritten_five", byHand(workFive, false)},
		{"process", processed(work, inbox.Config{})},
		{"process_duplicate", duplicates},
		{"process_five", processed(workFive, inbox.Config{})},
		{"process_strict", processed(work, inbox.Config{Ordering: inbox.Strict})},
		{"process_database_sql", processed(sqltx.Func(workSQL), inbox.Config{})},
		{"batch_100", batched(work)},
		{"batch_100_queued", batched(handler.Queued(queueWork))},
		{"source", fromSource},
		{"store", storedOnly},
		{"stored", worked(inbox.Config{})},
		{"store_and_work", storedAndWorked},
		{"stored_batch_100", worked(batches)},
		{"timer", addedAndRun((*database).untypedJobs)},
		{"typed_job", addedAndRun((*database).typedJobs)},
		{"handwritten_call", calledByHand},
		{"call", called((*database).callThroughLedger)},
		{"call_with_breaker", called((*database).untypedCall)},
		{"typed_call", called((*database).typedCall)},
		{"handwritten_request", requestedByHand},
		{"request", requested},
		{"outbox_write", written},
		{"relay", relayed},
	}
}

func oneWorker(t *testing.T, db *database, h handler.Func, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	cfg.Schema, cfg.Logger, cfg.Workers = db.schema, silent(), 1
	in, err := inbox.New(db.pool, "bench", h, cfg)
	require.NoError(t, err)
	return in
}

// inTurn returns rounds that pass each message to handle. With again, only a second delivery counts.
func inTurn(t *testing.T, handle, again handleFunc) prepareRound {
	each := func(msgs []*handler.Message, handle handleFunc) {
		for _, msg := range msgs {
			if err := handle(t.Context(), msg); err != nil {
				t.Fatal(err)
			}
		}
	}
	return func(msgs []*handler.Message) func() {
		if again == nil {
			return func() { each(msgs, handle) }
		}
		each(msgs, handle)
		return func() { each(msgs, again) }
	}
}

func byHand(h handler.Func, twice bool) openPath {
	return func(t *testing.T, _, watched *database) prepareRound {
		consumer := &handwritten.Consumer{Pool: watched.pool, ID: consumerID, Work: h}
		handle := func(ctx context.Context, msg *handler.Message) error {
			_, err := consumer.Handle(ctx, msg)
			return err
		}
		if twice {
			return inTurn(t, handle, handle)
		}
		return inTurn(t, handle, nil)
	}
}

func processed(h handler.Func, cfg inbox.Config) openPath {
	return func(t *testing.T, _, watched *database) prepareRound {
		return inTurn(t, expect(handler.Processed, oneWorker(t, watched, h, cfg).Process), nil)
	}
}

func duplicates(t *testing.T, plain, watched *database) prepareRound {
	first, second := oneWorker(t, plain, work, inbox.Config{}), oneWorker(t, watched, work, inbox.Config{})
	return inTurn(t, expect(handler.Processed, first.Process), expect(handler.Duplicate, second.Process))
}

func storedOnly(t *testing.T, _, watched *database) prepareRound {
	return inTurn(t, expect(handler.Stored, oneWorker(t, watched, work, inbox.Config{}).Store), nil)
}

func calledByHand(t *testing.T, _, watched *database) prepareRound {
	provider := newProvider()
	t.Cleanup(provider.Close)
	return inTurn(t, watched.callByHand(provider), nil)
}

func called(newCall func(*database, testServer) (handler.Func, error)) openPath {
	return func(t *testing.T, plain, watched *database) prepareRound {
		provider := newProvider()
		t.Cleanup(provider.Close)
		h, err := newCall(watched, provider)
		require.NoError(t, err)
		return processed(h, inbox.Config{})(t, plain, watched)
	}
}

func requestedByHand(t *testing.T, _, watched *database) prepareRound {
	return requestsTo(t, &handwritten.API{Pool: watched.pool, Work: bookRequest})
}

func requested(t *testing.T, _, watched *database) prepareRound {
	api, err := watched.bookingAPI(watched.pool)
	require.NoError(t, err)
	return requestsTo(t, api)
}

func requestsTo(t *testing.T, api http.Handler) prepareRound {
	server := newTestServer(api)
	t.Cleanup(server.Close)
	return inTurn(t, server.send, nil)
}

func written(t *testing.T, _, watched *database) prepareRound {
	return inTurn(t, watched.writeEvent(), nil)
}

func batched(h handler.Func) openPath {
	return func(t *testing.T, _, watched *database) prepareRound {
		in := oneWorker(t, watched, h, inbox.Config{MaxBatch: setSize})
		return func(msgs []*handler.Message) func() {
			return func() {
				for part := range slices.Chunk(msgs, setSize) {
					require.NoError(t, processBatch(in)(t.Context(), part))
				}
			}
		}
	}
}

// ending ends a run after its last message.
type ending struct {
	left atomic.Int64
	stop context.CancelFunc
}

func (e *ending) count(n int) {
	if e.left.Add(int64(-n)) == 0 {
		e.stop()
	}
}

// Publish implements [handler.Publisher].
func (e *ending) Publish(_ context.Context, msgs []*handler.Message) []error {
	e.count(len(msgs))
	return make([]error, len(msgs))
}

// KeepsOrder lets the relay send whole batches, as to Kafka.
func (e *ending) KeepsOrder() bool { return true }

func (e *ending) handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	defer e.count(1)
	return work(ctx, tx, msg)
}

// after returns the work of a round: run, from its start until n messages were counted and it has shut down.
func (e *ending) after(t *testing.T, n int, run func(context.Context) error) func() {
	return func() {
		ctx, stop := context.WithTimeout(t.Context(), drainTimeout)
		defer stop()
		e.left.Store(int64(n))
		e.stop = stop
		require.NoError(t, run(ctx))
		require.Zero(t, e.left.Load())
	}
}

func fromSource(t *testing.T, _, watched *database) prepareRound {
	end := new(ending)
	in := oneWorker(t, watched, end.handle, inbox.Config{})
	return func(msgs []*handler.Message) func() {
		queue := memory.NewQueue("costs")
		queue.Publish(t.Context(), msgs) // a message that it refuses is missing at the end
		return end.after(t, len(msgs), func(ctx context.Context) error { return in.Run(ctx, memory.NewSource(queue)) })
	}
}

func worked(cfg inbox.Config) openPath {
	return func(t *testing.T, plain, watched *database) prepareRound {
		end := new(ending)
		storing, working := oneWorker(t, plain, work, cfg), oneWorker(t, watched, end.handle, cfg)
		return func(msgs []*handler.Message) func() {
			_, err := storing.StoreAll(t.Context(), msgs)
			require.NoError(t, err)
			return end.after(t, len(msgs), working.Work)
		}
	}
}

// storedAndWorked is the whole path of a webhook: one process stores a message, and handles it before the next.
func storedAndWorked(t *testing.T, _, watched *database) prepareRound {
	handled := make(chan struct{}, 1)
	in := oneWorker(t, watched, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		handled <- struct{}{}
		return work(ctx, tx, msg)
	}, inbox.Config{})
	ended := make(chan error, 1)
	go func() { ended <- in.Work(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })
	store := expect(handler.Stored, in.Store)
	return inTurn(t, func(ctx context.Context, msg *handler.Message) error {
		err := store(ctx, msg)
		if err == nil {
			<-handled
		}
		return err
	}, nil)
}

// addedAndRun is the whole path of a job: its transaction, and its run by a worker that starts afterwards.
func addedAndRun(newForm func(*database) jobForm) openPath {
	return func(t *testing.T, _, watched *database) prepareRound {
		form, end := newForm(watched), new(ending)
		in := oneWorker(t, watched, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			defer end.count(1)
			return form.handler(ctx, tx, msg)
		}, inbox.Config{})
		adding := inTurn(t, watched.adding(form), nil)
		return func(msgs []*handler.Message) func() {
			add, run := adding(msgs), end.after(t, len(msgs), in.Work)
			return func() {
				add()
				run()
			}
		}
	}
}

func relayed(t *testing.T, plain, watched *database) prepareRound {
	write := inTurn(t, plain.writeEvent(), nil)
	return func(msgs []*handler.Message) func() {
		write(msgs)()
		end := new(ending)
		relay, err := outbox.NewRelay(watched.pool, end, outbox.RelayConfig{Schema: watched.schema, Logger: silent()})
		require.NoError(t, err)
		return end.after(t, len(msgs), relay.Run)
	}
}

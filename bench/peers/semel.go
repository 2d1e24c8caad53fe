package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/schema"
)

const (
	// maxBatch is the batch size of all of Semel's sides that use batches. It equals Watermill's.
	maxBatch = watermillBatch

	// batchPoll exceeds maxBatch, because batches form only from messages that wait for a worker.
	batchPoll = 250
)

func semelSingle() side {
	return side{
		name:     "semel.single",
		settings: "Process, defaults",
		timed:    "claim the id, update, commit",
		poll:     1,
		start: func(ctx context.Context, db *database) (deliverFunc, error) {
			return processEach(ctx, db, book)
		},
	}
}

func semelBatch() side {
	return side{
		name:     "semel.batch100",
		settings: "ProcessBatch, MaxBatch 100, the ordinary per-message handler",
		timed:    "claim up to 100 ids, update for each, commit",
		poll:     batchPoll,
		start:    startProcessBatch(book),
	}
}

func semelQueued() side {
	return side{
		name:     "semel.queued100",
		settings: "ProcessBatch, MaxBatch 100, handler.Queued",
		timed:    "claim up to 100 ids, send all updates in one round trip, commit",
		poll:     batchPoll,
		start:    startProcessBatch(handler.Queued(queueBooking)),
	}
}

func semelBatchFunc() side {
	return side{
		name:     "semel.batchfunc100",
		settings: "ProcessBatch, MaxBatch 100, handler.Batch",
		timed:    "claim up to 100 ids, one update for all, commit",
		poll:     batchPoll,
		brief:    true,
		start:    startProcessBatch(handler.Batch(bookAll)),
	}
}

// semelStored stores perCall messages at once, and handles up to perTransaction together.
func semelStored(perCall, perTransaction int) side {
	return side{
		name:     fmt.Sprintf("semel.store%d.batch%d", perCall, perTransaction),
		settings: fmt.Sprintf("Store or StoreAll, and Work; MaxBatch %d, the ordinary per-message handler", perTransaction),
		timed:    "store the messages; fetch them; claim the ids of a batch, update for each, remove the messages, commit",
		poll:     perCall,
		backlog:  min(3000*perTransaction, 8000), // as for River and Watermill
		start: func(ctx context.Context, db *database) (deliverFunc, error) {
			return startStored(ctx, db, perTransaction)
		},
	}
}

// processEach passes each payment to the Process of an inbox with the handler h.
func processEach(ctx context.Context, db *database, h handler.Func) (deliverFunc, error) {
	in, err := newInbox(ctx, db, h, 1)
	return oneByOne(func(ctx context.Context, p payment) error {
		_, err := in.Process(ctx, semelMessage(p))
		return err
	}), err
}

func startProcessBatch(h handler.Func) startFunc {
	return func(ctx context.Context, db *database) (deliverFunc, error) {
		in, err := newInbox(ctx, db, h, maxBatch)
		return func(ctx context.Context, payments []payment) error {
			_, err := in.ProcessBatch(ctx, semelMessages(payments))
			return err
		}, err
	}
}

func startStored(ctx context.Context, db *database, size int) (deliverFunc, error) {
	in, err := newInbox(ctx, db, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		defer db.handled.Add(1)
		return book(ctx, tx, msg)
	}, size)
	if err != nil {
		return nil, err
	}
	db.work = func(ctx context.Context) error {
		ctx, cancel := context.WithCancel(ctx)
		done := make(chan error)
		go func() { done <- in.Work(ctx) }()
		db.stop = func(context.Context) error {
			cancel()
			return <-done
		}
		return nil
	}
	return func(ctx context.Context, payments []payment) (err error) {
		if len(payments) == 1 {
			_, err = in.Store(ctx, semelMessage(payments[0]))
		} else {
			_, err = in.StoreAll(ctx, semelMessages(payments))
		}
		return err
	}, nil
}

func newInbox(ctx context.Context, db *database, h handler.Func, size int) (*inbox.Inbox, error) {
	if _, err := schema.Up(ctx, db.pool, db.schema, 0); err != nil {
		return nil, err
	}
	return inbox.New(db.pool, "peers", h, inbox.Config{Schema: db.schema, MaxBatch: size, Logger: errorLogger()})
}

func semelMessage(p payment) *handler.Message {
	return &handler.Message{ID: p.ID, Type: "payment", Key: []byte(strconv.Itoa(p.Account)), Payload: p.Payload}
}

func semelMessages(payments []payment) []*handler.Message {
	msgs := make([]*handler.Message, len(payments))
	for i, p := range payments {
		msgs[i] = semelMessage(p)
	}
	return msgs
}

func book(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	_, err := tx.Exec(ctx, updateAccount, string(msg.Key))
	return err
}

func queueBooking(_ context.Context, b *pgx.Batch, msg *handler.Message) error {
	b.Queue(updateAccount, string(msg.Key))
	return nil
}

// bookAll needs no grouping, because the messages of a batch have different keys.
func bookAll(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) (err error) {
	ids := make([]int, len(msgs))
	for i, msg := range msgs {
		ids[i], err = strconv.Atoi(string(msg.Key))
		if err != nil {
			return err
		}
	}
	_, err = tx.Exec(ctx, `UPDATE accounts SET balance = balance + 1 WHERE id = ANY($1)`, ids)
	return err
}

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/transports/webhook"
)

// webhookEffect compares how fast signed callbacks take effect: both sides verify, store, answer and handle them.
func (b *bench) webhookEffect(ctx context.Context) (result, error) {
	return b.compareReceivers(ctx, storeFirst)
}

// webhookAccept is webhookEffect with an endpoint that handles each callback before it answers.
func (b *bench) webhookAccept(ctx context.Context) (result, error) {
	return b.compareReceivers(ctx, func(in *inbox.Inbox) webhook.AcceptFunc { return in.Process })
}

// acceptOf returns the webhook.Config.Accept for an inbox.
type acceptOf func(*inbox.Inbox) webhook.AcceptFunc

// storeFirst selects the default, which stores a callback and answers.
func storeFirst(*inbox.Inbox) webhook.AcceptFunc { return nil }

func (b *bench) compareReceivers(ctx context.Context, accept acceptOf) (result, error) {
	db, err := newDatabase(ctx, workers+callers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	ours, err := db.semelReceiver(bookCharge, accept)
	if err != nil {
		return result{}, err
	}
	theirs := db.handwrittenReceiver(bookCharge)
	r, err := b.compareWarm(ctx, ratio(rateFormat), ours.calledFor(b.round, b.fresh), theirs.calledFor(b.round, b.fresh))
	r.details = append(r.details, fmt.Sprintf("%d connections, %d workers, events of %d bytes", callers, workers, len(eventOf(messageOf(b.payload)))))
	return r, err
}

// bookCharge decodes an event, and credits the account whose number is in the id of its charge.
func bookCharge(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	var event struct {
		Data struct{ Object struct{ ID string } }
	}
	if err := json.Unmarshal(msg.Payload, &event); err != nil {
		return handler.Permanent(fmt.Errorf("decode event %s: %w", msg.ID, err))
	}
	return work(ctx, tx, &handler.Message{ID: msg.ID, Key: []byte(strings.TrimPrefix(event.Data.Object.ID, chargePrefix))})
}

// receiver is one side's service for webhooks: an endpoint that stores them, and workers that handle them.
type receiver struct {
	name string
	db   *database
	hook http.Handler

	// work runs the workers until its context ends, and handled counts their commits.
	work    func(context.Context) error
	handled func() int64

	// pending selects the unhandled callbacks, for [database.checkNone].
	pending string
}

func (db *database) semelReceiver(h handler.Func, accept acceptOf) (*receiver, error) {
	preset := webhook.Stripe(webhookSecret)
	in, err := inbox.New(db.pool, "bench", h, inbox.Config{Schema: db.schema, Workers: workers, Logger: silent()})
	if err != nil {
		return nil, err
	}
	hook, err := webhook.NewHandler(in, preset, webhook.Config{Logger: silent(), Accept: accept(in)})
	if err != nil {
		return nil, err
	}
	return &receiver{
		name: "semel", db: db, hook: hook,
		work: in.Work, handled: func() int64 { return in.Stats().Processed }, pending: `inbox_messages`,
	}, nil
}

func (db *database) handwrittenReceiver(h handler.Func) *receiver {
	var handled atomic.Int64
	worker := &handwritten.WebhookWorker{Pool: db.pool, Work: h}
	poll := func(ctx context.Context) error {
		group, ctx := errgroup.WithContext(ctx)
		for range workers {
			group.Go(func() error { return handwritten.Poll(ctx, worker.Next, &handled) })
		}
		return group.Wait()
	}
	return &receiver{
		name: "handwritten", db: db, hook: &handwritten.Webhook{Pool: db.pool, Secret: []byte(webhookSecret)},
		work: poll, handled: handled.Load, pending: `callbacks WHERE handled_at IS NULL`,
	}
}

// calledFor returns a side whose provider sends new callbacks for d, starting with empty tables.
func (r *receiver) calledFor(d time.Duration, next func(int) func() *handler.Message) side {
	return r.db.checked(side{r.name, func(ctx context.Context) (float64, error) {
		if err := r.db.exec(ctx, `TRUNCATE inbox_messages, processed_messages, callbacks`); err != nil {
			return 0, err
		}
		return r.serve(ctx, func(ctx context.Context, e *endpoint) error {
			ctx, restore := labelled(ctx, "provider")
			defer restore()
			_, err := rate(ctx, callers, d, next, r.db.counting(e.call))
			return err
		})
	}})
}

// serve runs the service until it has committed the effects that send has added to the expected
// ones. It returns the effects per second, from the first request to the last commit.
func (r *receiver) serve(ctx context.Context, send func(context.Context, *endpoint) error) (rate float64, err error) {
	var e endpoint
	if err := e.start(webhook.Stripe(webhookSecret), r.hook); err != nil {
		return 0, err
	}
	defer e.close()
	ctx, stop := context.WithCancel(ctx)
	group, ctx := errgroup.WithContext(ctx)
	defer func() {
		stop()
		err = errors.Join(err, group.Wait())
	}()
	group.Go(func() error { return r.work(ctx) })

	began, expectedBefore, handledBefore := time.Now(), r.db.expected.Load(), r.handled()
	if err := send(ctx, &e); err != nil {
		return 0, err
	}
	sent := r.db.expected.Load() - expectedBefore
	if err := awaitCount(ctx, sent, func() int64 { return r.handled() - handledBefore }); err != nil {
		return 0, err
	}
	rate = float64(sent) / time.Since(began).Seconds()
	return rate, r.db.checkNone(ctx, r.pending)
}

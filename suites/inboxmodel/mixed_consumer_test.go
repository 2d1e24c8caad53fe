package inboxmodel_test

import (
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testhook"
	"github.com/semel-go/semel/transports/memory"
)

// Limits on quick attempts and on all attempts of a message.
const (
	mixedQuick    = 2
	mixedAttempts = 4
)

// consumer is one process of the service, written as a user would write it.
type consumer struct {
	*inbox.Inbox
	w        *world
	settings features
	life     *life

	link     link
	pool     *pgxpool.Pool
	source   *memory.Source
	breaker  *breaker.Breaker
	ledger   *calls.Ledger
	accounts *http.Client

	ctx     context.Context // ends with the process
	cancel  context.CancelFunc
	running sync.WaitGroup

	// crashPoint is the inbox.EventKind at which the process crashes, or 0.
	crashPoint atomic.Int64
	crashed    atomic.Bool

	// stores counts the calls of Store.
	stores int

	// mustRest reports that the process knows of a pause, or has started during one.
	mustRest atomic.Bool
}

// start starts the process with the given index.
func (w *world) start(i int, settings features) (err error) {
	c := &consumer{w: w, settings: settings, source: memory.NewSource(w.queue), accounts: w.provider.client(settings)}
	c.mustRest.Store(w.paused)
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.breaker = breaker.New("provider", breaker.Config{OpenFor: 10 * time.Millisecond, OpenMax: 40 * time.Millisecond})
	c.pool, err = c.link.pool(w.URL, w.serviceName(), 5)
	if err != nil {
		return err
	}
	cfg := c.config()
	c.ledger, err = calls.New(c.pool, calls.Config{Schema: w.Schema, Grace: 50 * time.Millisecond, Codec: cfg.Codec, Logger: cfg.Logger})
	if err != nil {
		return err
	}
	c.Inbox, err = inbox.New(c.pool, w.consumerName(), c.handler(), cfg)
	if err != nil {
		return err
	}
	if w.History.Settings.has(shortcut) {
		testhook.Of(c.Inbox).ExpectDuplicates()
	}
	w.shortcuts = append(w.shortcuts, testhook.Of(c.Inbox).Shortcuts)
	w.consumers[i], c.life = c, w.seen.begin(settings)
	ways := slices.DeleteFunc(slices.Clone(loopWays), func(way feature) bool { return !settings.has(way) })
	if len(ways) == 0 {
		c.run(func() error { return c.Run(c.ctx, c.client()) })
		return nil
	}
	c.run(func() error { return c.Work(c.ctx) })
	c.run(func() error { return c.loop(ways) })
	return nil
}

// run runs one part of the process. If a part ends, the whole process does.
func (c *consumer) run(part func() error) {
	c.running.Go(func() {
		defer c.cancel()
		if err := part(); err != nil && !c.crashed.Load() {
			c.w.seen.warn("the process ended: " + err.Error())
		}
	})
}

func (c *consumer) config() inbox.Config {
	cfg := inbox.Config{
		Schema: c.w.Schema, Observer: c, Logger: slog.New(slog.NewTextHandler(c.w.seen, &slog.HandlerOptions{Level: slog.LevelWarn})),
		QuickAttempts: mixedQuick, QuickDelay: time.Millisecond, QuickMaxDelay: 5 * time.Millisecond,
		Retry:       inbox.Retry{Attempts: mixedAttempts, Delay: time.Millisecond, MaxDelay: 5 * time.Millisecond},
		LockTimeout: 50 * time.Millisecond, OutageMaxDelay: 20 * time.Millisecond,
		Ordering: inbox.BestEffort, Shadow: c.settings.has(shadow), Activity: inbox.ActivityOff,
	}
	if c.w.History.Settings.has(codec) {
		cfg.Codec = reversingCodec{}
	}
	if c.w.History.Settings.has(derivedKeys) {
		cfg.Key = func(msg *handler.Message) []byte {
			key, _, _ := bytes.Cut(msg.Key, []byte("/"))
			return key
		}
	}
	for _, setting := range c.settings {
		switch setting {
		case strict:
			cfg.Ordering = inbox.Strict
		case viaInbox:
			cfg.Ordering = inbox.ViaInbox
		case serial:
			cfg.Serial = true
		case batches:
			cfg.MaxBatch = 8
		case ledger:
			cfg.Prepare = c.prepareIfWanted
		case gate:
			cfg.Gates = []*breaker.Breaker{c.breaker}
		case letterRoute:
			cfg.DeadLetterRoute = c.w.consumerName() + ".dead"
		case naturalIDs:
			cfg.ID = func(msg *handler.Message) (string, error) { return cmp.Or(msg.ID, nameOf(msg)), nil }
		case allActivity:
			cfg.Activity = inbox.ActivityAll
		case manyWorkers:
			cfg.Workers = 50
		case heldInMemory:
			cfg.Held = inbox.HeldInMemory
		case oneWorker:
			cfg.Workers = 1
		case smallWindows:
			cfg.WorkAhead, cfg.MaxInFlight = 4, 6
		case serializable:
			cfg.TxOptions.IsoLevel = pgx.Serializable
		default: // it selects the handler or the loop
		}
	}
	return cfg
}

// stop shuts the process down, or waits for the remains of a crashed one.
func (c *consumer) stop() error {
	c.cancel()
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		c.running.Wait()
		c.pool.Close()
	}()
	select {
	case <-stopped:
		c.w.seen.end(c.life)
		return nil
	case <-time.After(stallTimeout):
		return &broken{verdict{noEnd, "a process does not shut down. The last warnings:\n" + c.w.seen.lastWarnings()}}
	}
}

func (c *consumer) hasEnded() bool { return c.ctx.Err() != nil }

// crashAt schedules a crash for the next event of a kind. With 0, the process crashes now.
func (c *consumer) crashAt(point inbox.EventKind) {
	c.crashPoint.Store(int64(point))
	if point == 0 {
		c.crash()
	}
}

// disarm cancels the scheduled crash and outage.
func (c *consumer) disarm() {
	c.crashPoint.Store(0)
	c.link.afterWrites(0, nil)
}

// Observe implements [inbox.Observer].
func (c *consumer) Observe(_ context.Context, e inbox.Event) {
	if c.crashPoint.CompareAndSwap(int64(e.Kind), 0) {
		c.crash()
	}
}

// crash takes the database, the broker and the provider from the process.
func (c *consumer) crash() {
	c.crashed.Store(true)
	c.w.seen.disturb()
	c.link.block()
	c.source.Abort()
	c.cancel()
}

// source is the broker's client. It turns the queue's references into messages.
type source struct {
	*memory.Source
	c *consumer
}

func (c *consumer) client() handler.Source {
	if c.w.topic != nil {
		return c.kafkaClient()
	}
	s := source{Source: c.source, c: c}
	if c.settings.has(neverPauses) { // like a client that has fetched ahead
		return struct{ handler.OrderedSource }{s}
	}
	return s
}

func (s source) Run(ctx context.Context, sink handler.Sink) error {
	return s.Source.Run(ctx, sinkFunc(func(ctx context.Context, reference *handler.Delivery) error {
		d := s.c.delivery(reference)
		s.c.w.seen.handOver(d, s.c.life, "")
		return sink.Deliver(ctx, d)
	}))
}

type sinkFunc func(context.Context, *handler.Delivery) error

func (f sinkFunc) Deliver(ctx context.Context, d *handler.Delivery) error { return f(ctx, d) }

func (c *consumer) delivery(reference *handler.Delivery) *handler.Delivery {
	r, msg := c.w.resolve(reference.Message)
	return &handler.Delivery{
		Message: msg, NearLimit: r.NearLimit, Revoked: reference.Revoked,
		Returned: reference.Returned,
		Settled: func() {
			c.w.acknowledged.Add(1)
			c.w.seen.acknowledge(r.Name)
			reference.Settled()
		},
	}
}

// loop is a user's own loop. It polls, and repeats a poll's unsettled messages until they are settled.
func (c *consumer) loop(ways features) error {
	fetched, ended := make(chan *handler.Delivery, 40), make(chan error, 1)
	go func() {
		ended <- c.source.Run(c.ctx, sinkFunc(func(ctx context.Context, reference *handler.Delivery) error {
			select {
			case fetched <- c.delivery(reference):
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		}))
	}()
	for polls := 0; ; polls++ {
		var poll []*handler.Delivery
		select {
		case err := <-ended:
			return err
		case d := <-fetched:
			poll = append(poll, d)
		}
		for len(fetched) > 0 {
			poll = append(poll, <-fetched)
		}
		for len(poll) > 0 && c.ctx.Err() == nil {
			poll = c.pass(poll, ways[polls%len(ways)])
			time.Sleep(time.Millisecond)
		}
		for _, d := range poll {
			d.Returned(c.ctx.Err())
		}
	}
}

// pass gives a poll to the inbox, acknowledges the settled messages, and returns the others.
func (c *consumer) pass(poll []*handler.Delivery, way feature) (unsettled []*handler.Delivery) {
	if way != byProcessBatch && way != byStoreAll {
		for i, d := range poll {
			c.w.seen.handOver(d, c.life, way)
			if err := c.passOne(d.Message, way); err != nil {
				c.w.seen.warn(err.Error())
				return poll[i:]
			}
			d.Settled()
		}
		return nil
	}
	messages := make([]*handler.Message, len(poll))
	for i, d := range poll {
		c.w.seen.handOver(d, c.life, way)
		messages[i] = d.Message
	}
	for i, result := range c.passAll(messages, way) {
		if result.Err != nil {
			c.w.seen.warn(result.Err.Error())
			unsettled = append(unsettled, poll[i])
			continue
		}
		poll[i].Settled()
	}
	return unsettled
}

func (c *consumer) passOne(msg *handler.Message, way feature) (err error) {
	switch way {
	case byProcess:
		_, err = c.Process(c.ctx, msg)
	case byStore:
		err = c.store(msg)
	default:
		err = pgx.BeginFunc(c.ctx, c.pool, func(tx pgx.Tx) error {
			_, err := c.StoreTx(c.ctx, tx, msg)
			return err
		})
	}
	return err
}

func (c *consumer) passAll(messages []*handler.Message, way feature) []inbox.Result {
	if way == byProcessBatch {
		results, _ := c.ProcessBatch(c.ctx, messages)
		return results
	}
	_, err := c.StoreAll(c.ctx, messages)
	return slices.Repeat([]inbox.Result{{Err: err}}, len(messages))
}

// statements runs SQL in the handler's transaction.
type statements func(sql string, args ...any) error

func (c *consumer) handler() handler.Func {
	h := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		return c.handle(ctx, msg, c.setIn(ctx, tx), func(sql string, args ...any) error {
			_, err := tx.Exec(ctx, sql, args...)
			return err
		})
	}
	switch single := h; {
	case c.settings.has(setBased):
		h = handler.Batch(func(ctx context.Context, tx pgx.Tx, messages []*handler.Message) error {
			errs := make(handler.BatchErrors, len(messages))
			for i, msg := range messages {
				errs[i] = single(handler.ContextOf(ctx, msg), tx, msg)
			}
			return errs
		})
	case c.settings.has(queued):
		h = c.countLostConnections(handler.Queued(c.queue))
	case c.settings.has(databaseSQL):
		h = sqltx.Func(func(ctx context.Context, tx *sql.Tx, msg *handler.Message) error {
			return c.handle(ctx, msg, c.setInSQL(ctx, tx), func(sql string, args ...any) error {
				_, err := tx.ExecContext(ctx, sql, args...)
				return err
			})
		})
	}
	h = c.route(h)
	if c.w.History.Settings.has(versionGuard) {
		h = handler.Chain(h, c.countLostConnections, dedup.NewStore(c.w.Schema).VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, Optional: true}))
	}
	return c.fireTimers(c.filter(h))
}

// queue is handle for a queued handler. A message that must fail does so in a callback,
// after its effect is written.
func (c *consumer) queue(ctx context.Context, b *pgx.Batch, msg *handler.Message) error {
	err := c.handle(ctx, msg, c.setInBatch(ctx, b), func(sql string, args ...any) error {
		b.Queue(sql, args...)
		return nil
	})
	if !errors.Is(err, errModel) {
		return err
	}
	b.QueuedQueries[0].Exec(func(pgconn.CommandTag) error { return err })
	return nil
}

// countLostConnections notes the failures that handle does not see: of a guard's or of queued statements.
// After a very short outage the probe succeeds, so such a failure uses an attempt.
func (c *consumer) countLostConnections(next handler.Func) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		err := next(ctx, tx, msg)
		if err != nil && !errors.Is(err, errModel) && !errors.Is(err, handler.ErrNotPrepared) && !isHeld(err) {
			c.w.seen.failed(nameOf(msg))
		}
		return err
	}
}

// handle writes the effect of a message, and then follows its behaviour.
func (c *consumer) handle(ctx context.Context, msg *handler.Message, set setter, exec statements) error {
	c.noteStart(msg)
	hasCalled := c.settings.has(ledger) || c.settings.has(prepared)
	if !hasCalled {
		if err := c.passLimit(ctx, msg); err != nil {
			return err
		}
	}
	m, mode := c.w.seen.attempt(msg)
	err := exec(`INSERT INTO took VALUES ($1, $2, $3, $4)`, m.Name, c.w.seen.now(), c.w.seen.today(), string(msg.Payload) == editedBody)
	if err == nil && m.SetsTimer {
		err = c.setTimerOf(m, exec, set)
	}
	if err == nil && !hasCalled && c.settings.has(gate) {
		err = c.breaker.Do(ctx, func(context.Context) error { return c.w.provider.ping() })
	}
	if err != nil {
		c.w.seen.failed(m.Name)
		return err
	}
	time.Sleep(m.Takes)
	return endAttempt(mode, m.Way, func(sql string) error { return exec(sql) })
}

// prepare calls the provider through the ledger.
func (c *consumer) prepare(ctx context.Context, msg *handler.Message) error {
	c.noteStart(msg)
	if !c.settings.has(naturalIDs) {
		c.w.seen.update(nameOf(msg), func(m *fate) { m.calledWithoutID = true })
	}
	provider := c.w.provider
	call := func(ctx context.Context, key string) ([]byte, error) {
		if err := c.passLimit(ctx, msg); err != nil {
			return nil, err
		}
		return nil, c.breaker.Do(ctx, func(context.Context) error {
			if c.crashed.Load() || ctx.Err() != nil {
				return errors.New("the call was not made")
			}
			return provider.call(key, nameOf(msg))
		})
	}
	wasItDone := func(_ context.Context, call calls.Call) ([]byte, calls.Answer, error) {
		if _, done := provider.works.Load(call.Key); done {
			return nil, calls.Yes, nil
		}
		return nil, calls.No, nil
	}
	_, err := c.ledger.Do(ctx, msg, "invoice", call, calls.Options{KeyTTL: time.Hour, Timeout: 500 * time.Millisecond, WasItDone: wasItDone})
	if err != nil && !isHeld(err) {
		c.w.seen.failed(nameOf(msg))
	}
	return err
}

// reversingCodec stores a payload backwards, so that a missing or repeated decoding shows.
type reversingCodec struct{}

func (reversingCodec) Encode(_ context.Context, payload []byte) (stored []byte, keyID string, err error) {
	stored = append(bytes.Clone(payload), '!')
	slices.Reverse(stored)
	return stored, "key-1", nil
}

func (reversingCodec) Decode(_ context.Context, stored []byte, keyID string) ([]byte, error) {
	payload, ok := bytes.CutPrefix(bytes.Clone(stored), []byte("!"))
	if !ok || keyID != "key-1" {
		return nil, fmt.Errorf("the payload is not encoded under key %q", keyID)
	}
	slices.Reverse(payload)
	return payload, nil
}

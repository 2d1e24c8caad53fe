package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testhook"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// backlogSize is more than a read needs.
const backlogSize = 40

func TestClearance_Backlog(t *testing.T) {
	t.Parallel()

	o := newOwner(t)
	o.readBacklog(t)
	o.finishBacklog(t)

	require.EqualValues(t, 1, o.reads.Load())
	require.EqualValues(t, 1, o.checks.Load(), "only the opener, which had no backlog")
	require.EqualValues(t, 1+backlogSize, testhook.Of(o.in).Cleared())
}

func TestClearance_NoBacklog(t *testing.T) {
	t.Parallel()

	o := newOwner(t)
	for _, msg := range distinctKeys(2 * backlogSize) {
		o.deliver(t, msg)
		o.awaitSettled(t, msg.ID)
	}

	require.Zero(t, o.reads.Load())
	require.EqualValues(t, 2*backlogSize, o.checks.Load())
}

// A stored message of another consumer, or one without a key, is in nobody's way.
func TestClearance_UnrelatedRows(t *testing.T) {
	t.Parallel()

	o := newOwner(t)
	o.Exec(t, `INSERT INTO inbox_messages (consumer_id, message_id, key_hash, ready_at)
		SELECT id, gen_random_uuid(), hash, now() + '1 day' FROM (VALUES ($1::int, NULL), ($1 / 2, 7)) AS v (id, hash)`, dedup.ConsumerID("shipping"))
	o.readBacklog(t)
	o.finishBacklog(t)

	require.EqualValues(t, 1, o.checks.Load())
}

// In each case "first" of a key comes to wait in a line, and "second" of that key is part of a backlog.
// The other process never reads for a backlog, so it does just what a process of an earlier release does.
func TestClearance_KeepsTheOrderOfALine(t *testing.T) {
	t.Parallel()

	first, second := keyed("first", "k"), keyed("second", "k")
	tests := []struct {
		name string
		play func(*testing.T, *owner)

		// clearsOthers reports that the backlog's other keys need no check.
		clearsOthers bool
	}{
		{name: "JoinsHere", clearsOthers: true, play: func(t *testing.T, o *owner) {
			o.readBacklog(t, first, second)
		}},
		{name: "RebalanceBeforeTheRead", play: func(t *testing.T, o *owner) {
			o.startOther(t, first, 0).joinLine(t)
			o.readBacklog(t, second)
		}},
		{name: "RebalanceAfterTheRead", clearsOthers: true, play: func(t *testing.T, o *owner) {
			o.readBacklog(t)
			o.startOther(t, first, 0).joinLine(t)
			o.deliver(t, second)
		}},
		{name: "FormerOwnerJoinsLate", clearsOthers: true, play: func(t *testing.T, o *owner) {
			former := o.startOther(t, first, 0)
			close(former.revoked)
			o.readBacklog(t, first, second)
			former.joinLine(t)
		}},
		{name: "NewOwnerJoinsFirst", clearsOthers: true, play: func(t *testing.T, o *owner) {
			o.readBacklog(t, first, second) // this process does not know yet that it has lost the partition
			o.startOther(t, first, 0).joinLine(t)
		}},
		{name: "RetryJoinsElsewhere", play: func(t *testing.T, o *owner) {
			replica := o.startOther(t, first, 1)
			o.readBacklog(t, second) // there is no line yet
			replica.joinLine(t)
		}},
		{name: "FailoverBringsTheLineBack", clearsOthers: true, play: func(t *testing.T, o *owner) {
			o.readBacklog(t, second)
			o.startOther(t, first, 0).joinLine(t)
			o.Exec(t, `VACUUM FULL processed_messages`) // the claims now report another server
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			o := newOwner(t)
			tt.play(t, o)
			o.finishBacklog(t)
			o.awaitSettled(t, second.ID)
			require.Zero(t, o.Effects(t, second.ID), "it has overtaken a message in a line")
			require.Equal(t, tt.clearsOthers, testhook.Of(o.in).Cleared() > backlogSize/2)

			o.bank.Down.Store(false)
			testkit.Await(t, "the effect of the second message", func() bool { return o.Effects(t, second.ID) == 1 })
			require.Equal(t, 1, o.Effects(t, first.ID))
		})
	}
}

// owner is a process with one worker and a source. The message "first" needs its bank, which is down.
type owner struct {
	*testBundle
	in     *inbox.Inbox
	source *inboxkit.Scripted
	sink   handler.Sink
	bank   *inboxkit.Provider

	// The worker stops after the messages "opener" and "reader", outside their transactions.
	opener, reader *stopover

	// checks counts the claims of deliveries that look for a line, and reads the reads that replace them.
	checks, reads atomic.Int64
}

func newOwner(t *testing.T) *owner {
	t.Helper()
	o := &owner{testBundle: setup(t), source: newScripted(), bank: inboxkit.NewProvider(breaker.Config{}), opener: newStopover(), reader: newStopover()}
	o.bank.GoesDown()
	config := o.Pool.Config()
	config.ConnConfig.Tracer = pgtest.Tracer{BeforeQuery: o.count, AfterBatchQuery: o.count}
	o.in = o.InboxOn(t, openPool(t, config), "shipping", o.handle, inbox.Config{Workers: 1, MaxBatch: 1, Observer: o, Retry: retries})
	o.sink = start(t, o.in, o.source).Sink
	t.Cleanup(o.opener.release)
	t.Cleanup(o.reader.release)
	return o
}

func (o *owner) count(s pgtest.Statement) {
	switch {
	case strings.Contains(s.SQL, "no stored message with a key"):
		o.reads.Add(1)
	case strings.Contains(s.SQL, "INSERT INTO") && strings.Contains(s.SQL, "inbox_messages_line_key_idx"):
		o.checks.Add(1)
	}
}

func (o *owner) handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	if msg.ID == "first" {
		return o.bank.Handle(ctx, tx, msg)
	}
	return effect(ctx, tx, msg)
}

// Observe implements [inbox.Observer].
func (o *owner) Observe(_ context.Context, e inbox.Event) {
	switch {
	case e.Kind != inbox.Settled:
	case e.Message.ID == "opener":
		o.opener.wait()
	case e.Message.ID == "reader":
		o.reader.wait()
	}
}

func (o *owner) deliver(t *testing.T, msgs ...*handler.Message) {
	t.Helper()
	for _, msg := range msgs {
		require.NoError(t, o.sink.Deliver(t.Context(), o.source.Delivery(msg, nil)))
	}
}

// readBacklog delivers a backlog that begins with msgs. It returns after the read, when none of them has started.
func (o *owner) readBacklog(t *testing.T, msgs ...*handler.Message) {
	t.Helper()
	o.deliver(t, keyed("opener", "opener"))
	o.opener.awaitArrival(t)
	o.deliver(t, keyed("reader", "reader"))
	o.deliver(t, msgs...)
	o.deliver(t, distinctKeys(backlogSize)...)
	o.opener.release()
	o.reader.awaitArrival(t)
	require.EqualValues(t, 1, o.reads.Load())
}

func (o *owner) finishBacklog(t *testing.T) {
	t.Helper()
	o.reader.release()
	o.awaitSettled(t, fmt.Sprint("m", backlogSize-1))
}

func (o *owner) awaitSettled(t *testing.T, id string) {
	t.Helper()
	testkit.Await(t, "the acknowledgement of "+id, func() bool { return o.source.Answer(id) == "settled" })
}

// otherProcess has one message, whose call to the bank is about to fail.
type otherProcess struct {
	*testBundle
	call    *stopover
	revoked chan struct{}
	stop    func()
}

// startOther returns when another process is in the call for msg. After a failure, that is the call of a stored retry.
func (o *owner) startOther(t *testing.T, msg *handler.Message, failures int32) *otherProcess {
	t.Helper()
	p := &otherProcess{testBundle: o.testBundle, call: newStopover(), revoked: make(chan struct{})}
	bank, source := inboxkit.NewProvider(breaker.Config{}), newScripted()
	bank.GoesDown()
	var calls atomic.Int32
	in := o.Inbox(t, effect, inbox.Config{
		QuickAttempts: 1, Retry: inbox.Retry{Attempts: 100, Delay: tick, MaxDelay: tick},
		Prepare: func(ctx context.Context, msg *handler.Message) error {
			if calls.Add(1) <= failures {
				return errors.New("no stock")
			}
			p.call.wait()
			return bank.Call(ctx, msg)
		},
	})
	run := start(t, in, source)
	t.Cleanup(p.call.release)
	p.stop = func() {
		run.Stop()
		require.NoError(t, run.Wait(t))
	}
	require.NoError(t, run.Sink.Deliver(t.Context(), source.Delivery(msg, p.revoked)))
	p.call.awaitArrival(t)
	return p
}

// joinLine lets the call fail, and ends the process once its message is in a line.
func (p *otherProcess) joinLine(t *testing.T) {
	t.Helper()
	p.call.release()
	testkit.Await(t, "a line", func() bool { return p.Count(t, `SELECT count(waits_for) FROM inbox_messages`) == 1 })
	p.stop()
}

// stopover holds a goroutine until the test releases it.
type stopover struct {
	hasArrived atomic.Bool
	released   chan struct{}
	release    func()
}

func newStopover() *stopover {
	s := &stopover{released: make(chan struct{})}
	s.release = sync.OnceFunc(func() { close(s.released) })
	return s
}

func (s *stopover) wait() {
	s.hasArrived.Store(true)
	<-s.released
}

func (s *stopover) awaitArrival(t *testing.T) {
	t.Helper()
	testkit.Await(t, "the goroutine to stop", s.hasArrived.Load)
}

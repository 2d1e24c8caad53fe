package inboxmodel_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/outbox"
)

// renewalType is the type of the named timers. Each account has one name.
const renewalType = "account.renewal"

// arrival names the messages that have an order among each other.
type arrival struct {
	key string
	way feature
}

func (m sent) message() *handler.Message {
	return &handler.Message{
		ID: m.ID, Type: m.Type, Key: []byte(m.Key), Payload: []byte(m.Body),
		Headers: handler.Headers{{Name: nameHeader, Value: []byte(m.Name)}},
	}
}

func (m sent) timer() inbox.Timer {
	return inbox.Timer{ID: m.ID, Type: m.Type, Key: []byte(m.Key), Payload: []byte(m.Body)}
}

// followUp is the message that the handler of m stores for its partner.
func (m sent) followUp() sent {
	name := "after " + m.Name
	return sent{Name: name, ID: name, Type: m.Type, Key: m.Partner, Body: name, Takes: m.Takes}
}

// expect tells the checkers that m must have an effect.
func (w *progressWorld) expect(m sent) {
	w.seen.announce(m)
	if m.HandlerCalls.has(byStoreTx) {
		w.seen.announce(m.followUp())
	}
}

// accept gives m its place in the order of its key. Timers with equal due times have none.
func (w *progressWorld) accept(m sent, way feature) {
	if m.Key == "" || way == byTimer {
		return
	}
	w.acceptedMu.Lock()
	defer w.acceptedMu.Unlock()
	w.accepted[arrival{m.Key, way}] = append(w.accepted[arrival{m.Key, way}], m.Name)
}

// nextReplica returns the running process whose turn it is.
func (w *progressWorld) nextReplica() *replica {
	running := w.running()
	return running[int(w.turns.Add(1))%len(running)]
}

// send passes messages in, one call after another. It repeats a call that a fault has failed.
func (w *progressWorld) send(ctx context.Context, way feature, messages []sent) error {
	if storingWays.has(way) && len(w.running()) == 0 {
		return nil
	}
	for _, m := range messages {
		w.expect(m)
		w.accept(m, way)
	}
	size := len(messages)
	if way == byStore || way == byStoreTx {
		size = 1
	}
	for part := range slices.Chunk(messages, size) {
		for began := time.Now(); ; time.Sleep(10 * tick) {
			err := w.pass(ctx, way, part)
			if err == nil {
				break
			}
			detail := fmt.Sprintf("%s does not accept %s: %s", way, part[0].Name, withDetail(err))
			if sqlstate.IsCollision(err) {
				return &broken{verdict{lockFailure, detail}}
			}
			if !w.History.Settings.has(noOperator) || time.Since(began) > stallTimeout {
				return &broken{verdict{noEnd, detail}}
			}
			if err := w.replaceCrashed(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *progressWorld) pass(ctx context.Context, way feature, part []sent) (err error) {
	ctx, cancel := context.WithTimeout(ctx, stallTimeout)
	defer cancel()
	messages := make([]*handler.Message, len(part))
	for i, m := range part {
		messages[i] = m.message()
	}
	switch way {
	case bySource:
		return errors.Join(w.queue.Publish(ctx, messages)...)
	case byTimer:
		return pgx.BeginFunc(ctx, w.pool, func(tx pgx.Tx) error {
			for _, m := range part {
				if err := w.timers().Set(ctx, tx, m.timer()); err != nil {
					return err
				}
			}
			return nil
		})
	case byStore:
		_, err = w.nextReplica().inbox.Store(ctx, messages[0])
	case byStoreAll:
		_, err = w.nextReplica().inbox.StoreAll(ctx, messages)
	default:
		r := w.nextReplica()
		err = pgx.BeginFunc(ctx, r.pool, func(tx pgx.Tx) error {
			_, err := r.inbox.StoreTx(ctx, tx, messages[0])
			return err
		})
	}
	return err
}

// transact lets s.Times callers share the step's messages. Each message is one request to the user's API.
func (w *progressWorld) transact(ctx context.Context, s step) {
	var callers sync.WaitGroup
	for caller := range s.Times {
		callers.Go(func() {
			for i := caller; i < len(s.Messages) && w.firstVerdict() == nil; i += s.Times {
				if err := w.serve(ctx, s.Messages[i]); err != nil {
					w.report(lockFailure, fmt.Sprintf("the request of %s: %s", s.Messages[i], withDetail(err)))
				}
			}
		})
	}
	callers.Wait()
}

// serve runs the transaction of one request. The user's code does not retry it.
func (w *progressWorld) serve(ctx context.Context, m sent) error {
	ctx, cancel := context.WithTimeout(ctx, stallTimeout)
	defer cancel()
	c := change{key: m.Key, takes: m.Takes, calls: m.Calls, message: m, renewsAfter: 2 * m.Takes}
	c.job = sent{Name: "job of " + m.Name, ID: "job of " + m.Name, Type: m.Type, Key: m.Key, Body: m.Body, Takes: m.Takes}
	stores := m.Calls.has(byStoreTx)
	if stores {
		w.expect(m)
	}
	if m.Calls.has(byTimer) {
		w.expect(c.job)
	}
	r := w.nextReplica()
	return pgx.BeginFunc(ctx, r.pool, func(tx pgx.Tx) error {
		err := r.change(ctx, tx, c)
		if stores {
			w.accept(m, byStoreTx) // under the lock of the account, so in the order of the commits
		}
		return err
	})
}

// change is the work of a user's transaction or of a handler.
type change struct {
	key   string
	calls features

	// takes is the time for which the transaction holds its locks. Half of it follows the first of them.
	takes time.Duration

	// message is for byStoreTx, job for byTimer, and renewsAfter for namedTimer.
	message, job sent
	renewsAfter  time.Duration
}

// change updates an account and calls Semel. All transactions of a history do that in the same order, so
// the program has no deadlock of its own.
func (r *replica) change(ctx context.Context, tx pgx.Tx, c change) error {
	first := func() error { return updateAccount(ctx, tx, c.key) }
	second := func() error { return r.callSemel(ctx, tx, c) }
	if r.w.History.Settings.has(updateLast) {
		first, second = second, first
	}
	if err := first(); err != nil {
		return err
	}
	time.Sleep(c.takes / 2)
	if err := second(); err != nil {
		return err
	}
	time.Sleep(c.takes / 2)
	return nil
}

func updateAccount(ctx context.Context, tx pgx.Tx, key string) error {
	if key == "" {
		return nil
	}
	_, err := tx.Exec(ctx, `INSERT INTO accounts AS a VALUES ($1) ON CONFLICT (key) DO UPDATE SET changes = a.changes + 1`, key)
	return err
}

func (r *replica) callSemel(ctx context.Context, tx pgx.Tx, c change) error {
	timers, renewal := r.w.timers(), "renew "+c.key
	for _, call := range (features{again, byStoreTx, byTimer, cancelTimer, namedTimer, writeEvent}) {
		var err error
		switch {
		case !c.calls.has(call):
		case call == again:
			err = r.repeat(ctx, tx, c.key)
		case call == byStoreTx:
			_, err = r.inbox.StoreTx(ctx, tx, c.message.message())
		case call == byTimer:
			err = timers.Set(ctx, tx, c.job.timer())
		case call == cancelTimer:
			_, err = timers.Cancel(ctx, tx, renewal)
		case call == namedTimer:
			err = timers.Set(ctx, tx, inbox.Timer{Name: renewal, Type: renewalType, Key: []byte(c.key), After: c.renewsAfter})
		default:
			err = r.writeEvent(ctx, tx, c.key)
		}
		if err != nil && !errors.Is(err, inbox.ErrTimerDue) {
			return err
		}
	}
	return nil
}

// repeat stores or sets a message again, as the retry of a client does. Such a retry can come at any time,
// so this one picks the worst: the message of the key whose handler has begun last.
func (r *replica) repeat(ctx context.Context, tx pgx.Tx, key string) error {
	switch last, _ := r.w.begun.Load(key); last := last.(type) {
	case inbox.Timer:
		return r.w.timers().Set(ctx, tx, last)
	case sent:
		_, err := r.inbox.StoreTx(ctx, tx, last.message())
		return err
	}
	return nil
}

// writeEvent locks the aggregate first if the account's row does not do that job, as the manual asks.
func (r *replica) writeEvent(ctx context.Context, tx pgx.Tx, key string) error {
	kind := r.w.consumerName() // the locks of aggregates span all schemas
	if r.w.History.Settings.has(updateLast) {
		if err := outbox.Lock(ctx, tx, kind, key); err != nil {
			return err
		}
	}
	return outbox.NewWriter(r.w.Schema).Write(ctx, tx, outbox.Event{AggregateType: kind, AggregateID: key, Type: "account.changed"})
}

// withDetail adds the locks of a deadlock to its text.
func withDetail(err error) string {
	if pgErr, ok := errors.AsType[*pgconn.PgError](err); ok {
		return fmt.Sprintf("%v\n%s\n%s", err, pgErr.Detail, pgErr.Where)
	}
	return err.Error()
}

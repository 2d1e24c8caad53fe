package jobs

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/typed"
)

// idSeparator stands between the type of a job and the result of [Spec.ID]. It is a part of stored ids.
const idSeparator = ":"

var errUndefined = errors.New("the kind of job is not defined: get it from jobs.Define")

// Spec defines how a job's id and key are derived from its payload. Its functions must depend only
// on their argument.
type Spec[T any] struct {
	// ID is required, and returns a text that identifies the work that must happen once, such as an
	// invoice id. The job's id consists of its type, a colon and this text, so two kinds can use
	// the same text. The complete id can have at most 255 bytes. If the same work may legitimately
	// happen again, such as a second attempt to charge a card, add a counter to the text.
	//
	// The idempotency key of a call is derived from the job's id. The text must therefore be the
	// same if your transaction runs again, for example after a restore, and this function must not
	// generate it at random. It must also be unique across databases and tenants, which a number
	// from a sequence is not.
	ID func(T) string

	// Key is optional. Jobs in one queue that have the same key, such as an account's id, are
	// handled one at a time. An empty result means that the job has no key. [inbox.Timer.Key]
	// describes their order.
	//
	// The calls and reads of [Kind.Run] can still overlap on two replicas. To prevent that, give the queue the
	// ordering [inbox.ViaInbox].
	Key func(T) string
}

// Kind is a type of job whose payload is a T. It adds and cancels such jobs, and connects them to
// their handler.
//
// Create a Kind with [Define]. It is a small, immutable value, and is safe for concurrent use.
type Kind[T any] struct {
	queue *Queue
	typ   string
	spec  Spec[T]

	// mayChange is set if a value of T may be decoded as another one, so that Add must try that.
	mayChange bool

	// A job is due at the time at if hasTime is set, and otherwise after the delay.
	delay   time.Duration
	at      time.Time
	hasTime bool
}

// Define adds a kind of job to q, and returns it. typ, such as "charge", is stored with each job, so keep it
// stable. The name of the Go type T is not stored.
//
// Define panics if spec has no ID, if q already has that type, if the type and another type in q
// differ only by a suffix that begins with a colon, if [Queue.Consumer] has already been called, or
// if a value of T could lose data when it is stored as JSON. The package documentation lists those
// types, under "Payloads".
func Define[T any](q *Queue, typ string, spec Spec[T]) Kind[T] {
	if q == nil {
		panic(fmt.Sprintf("jobs: the queue of kind %q is nil", typ))
	}
	if spec.ID == nil {
		panic(fmt.Sprintf("jobs: kind %q has no Spec.ID", typ))
	}
	if err := typed.CheckFields(reflect.TypeFor[T]()); err != nil {
		panic(fmt.Sprintf("jobs: kind %q: %s", typ, err))
	}
	q.define(typ)
	return Kind[T]{queue: q, typ: typ, spec: spec, mayChange: typed.HasUnmarshalerAlone(reflect.TypeFor[T]())}
}

// After returns a copy of k whose jobs are due d after they are added, by the database's clock. It replaces an
// earlier After or At. If d is not positive, the jobs are due at once.
func (k Kind[T]) After(d time.Duration) Kind[T] {
	k.delay, k.at, k.hasTime = d, time.Time{}, false
	return k
}

// At returns a copy of k whose jobs are due at t, by the database's clock. It replaces an earlier After or At.
// If t has passed, the jobs are due at once. But if t is the zero time, which is usually a date that was
// never set, [Kind.Add] returns an error.
func (k Kind[T]) At(t time.Time) Kind[T] {
	k.delay, k.at, k.hasTime = 0, t, true
	return k
}

// Add stores a job in tx, which may be a handler's transaction. The job exists only if tx commits. It is due
// at once, unless k comes from [Kind.After] or [Kind.At].
//
// Add never replaces a job. If the job's id is in use, Add changes nothing and reports false, and
// tx remains usable. An id is in use while its job is waiting, running or a dead letter. After the
// job has succeeded or was discarded, the id is remembered for the queue's
// [inbox.Config.Retention], which defaults to 14 days. After that time, Add adds the job again. So
// a job that charges must also check in your own tables that the charge is still open, for example
// with the If of a provider.Call.
//
// To change the time or the payload of a job, call [Kind.Cancel] and then Add, in one transaction.
//
// If another open transaction has added or cancelled the same id, Add waits for it. So of two concurrent
// calls, exactly one reports true. Above READ COMMITTED, the other one returns a serialization failure, and
// reports false when you repeat its transaction.
//
// Add returns an error, and sends nothing, if [Spec.ID] is empty, or if the JSON has more than 256
// KiB. It also does so if the handler would receive a different value, for example because a string
// is not valid UTF-8. If a job's handler adds that job's own id, the error is [handler.Permanent],
// because the job would never run again: put a counter or a cursor into the id. Add does not call
// Validate.
func (k Kind[T]) Add(ctx context.Context, tx pgx.Tx, value T) (added bool, err error) {
	timer, err := k.timerOf(ctx, value)
	if err != nil {
		return false, k.wrap("add", err)
	}
	return k.queue.timers.Add(ctx, tx, timer)
}

// AddSQL is [Kind.Add] in a transaction of database/sql, with any PostgreSQL driver.
func (k Kind[T]) AddSQL(ctx context.Context, tx *sql.Tx, value T) (added bool, err error) {
	timer, err := k.timerOf(ctx, value)
	if err != nil {
		return false, k.wrap("add", err)
	}
	return k.queue.timers.AddSQL(ctx, tx, timer)
}

// Cancel deletes the job that has the id of value, and frees that id. It takes effect only if tx commits.
// value needs only the fields that [Spec.ID] reads.
//
// Cancel reports false if there is no such job, or if the job is already due. A job without a delay is due
// at once. So a job's handler must still check, under a row lock, that its work is needed.
func (k Kind[T]) Cancel(ctx context.Context, tx pgx.Tx, value T) (cancelled bool, err error) {
	id, err := k.idOf(ctx, value)
	if err != nil {
		return false, k.wrap("cancel", err)
	}
	return k.queue.timers.Cancel(ctx, tx, id)
}

// CancelSQL is [Kind.Cancel] in a transaction of database/sql, with any PostgreSQL driver.
func (k Kind[T]) CancelSQL(ctx context.Context, tx *sql.Tx, value T) (cancelled bool, err error) {
	id, err := k.idOf(ctx, value)
	if err != nil {
		return false, k.wrap("cancel", err)
	}
	return k.queue.timers.CancelSQL(ctx, tx, id)
}

// Handle returns the route that lets h handle the jobs of k. Pass it to [Queue.Consumer].
//
// The changes that h makes through tx are committed together with the completion of the job, and so
// take effect only once. If h returns an error, the job is retried, as with any [handler.Func]. h
// must not call another service: use [Kind.Run] for that.
//
// If T or *T is a [handler.Validator], each attempt first validates the payload. An invalid job becomes a
// dead letter. Handle panics if h is nil.
func (k Kind[T]) Handle(h func(ctx context.Context, tx pgx.Tx, value T, msg *handler.Message) error) Route {
	if h == nil {
		panic(fmt.Sprintf("jobs: the handler of kind %q is nil", k.typ))
	}
	return k.route(decoding(typed.Validated(h)))
}

// Handler calls another service for a job whose payload is a T, and records the result. Package provider
// returns one from the method At of a Call or a Read. Other packages cannot implement it.
type Handler[T any] interface {
	typed.Sealed[T]
}

// Run is like [Kind.Handle], but for a job that calls another service. The call runs before the
// job's transaction, and does not occupy a database connection. Each attempt validates the payload
// once before the call, and never after it.
//
// Run panics if h is nil or empty.
func (k Kind[T]) Run(h Handler[T]) Route {
	return k.route(typed.Bind(h, decoding[T]))
}

func (k Kind[T]) route(h handler.Func) Route {
	if k.queue == nil {
		panic("jobs: " + errUndefined.Error())
	}
	return Route{queue: k.queue, typ: k.typ, handle: h}
}

// timerOf returns the timer that stores a job. It does not validate value: an invalid job must become its own
// dead letter, and not stop a run that adds many.
func (k Kind[T]) timerOf(ctx context.Context, value T) (inbox.Timer, error) {
	id, err := k.idOf(ctx, value)
	switch {
	case err != nil:
		return inbox.Timer{}, err
	case k.hasTime && k.at.IsZero():
		return inbox.Timer{}, errors.New("At got the zero time: for a job that is due at once, leave At out")
	case k.queue.isRunning(ctx, id):
		return inbox.Timer{}, handler.Permanent(fmt.Errorf("job %.64q adds its own id, and would never run again: put a counter or a cursor into Spec.ID", id))
	}

	timer := inbox.Timer{ID: id, Type: k.typ, After: k.delay, At: k.at}
	if k.spec.Key != nil {
		timer.Key = []byte(k.spec.Key(value))
	}
	timer.Payload, err = encode(&value)
	if err == nil && k.mayChange {
		_, err = typed.DecodeUnchanged[T](timer.Payload)
	}
	return timer, err
}

// idOf returns the id of a job. It fails if k cannot be used with ctx.
func (k Kind[T]) idOf(ctx context.Context, value T) (string, error) {
	if k.queue == nil {
		return "", errUndefined
	}
	if err := k.queue.checkSchema(ctx); err != nil {
		return "", err
	}
	text := k.spec.ID(value)
	if text == "" {
		return "", errors.New("Spec.ID is empty, so all such jobs would count as one")
	}
	return k.typ + idSeparator + text, nil
}

func (k Kind[T]) wrap(operation string, err error) error {
	return fmt.Errorf("%s job of kind %.64q: %w", operation, k.typ, err)
}

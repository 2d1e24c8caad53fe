package inboxtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/schema"
)

// Advance simulates the passing of the duration d for jobs and other timers, and runs those that
// become due, in the order of their due times. That includes any jobs that they add. At each due
// time it does what [Drain] does, so a failed job is retried immediately. If d is 0, it runs only
// the jobs that are due now.
//
// Pass all consumers of your service. The test fails with t.Fatalf in the cases that Drain lists, and in these:
//
//   - A job is due for a consumer that was not given, in any schema.
//   - A message becomes a dead letter, and the test has not called [ExpectDeadLetter] for it.
//
// Advance does not change any clock. It moves the due times of the timers in db, so time.Now and
// SQL's now() still return the real time, and a time that you later pass to At is relative to the
// real time. Advance does not start the runs of a Schedule, and does not make processed ids expire.
// Real time also passes during the test, so to show that a job is not yet due, stop at least a
// minute before its due time.
func Advance(t testing.TB, db *DB, d time.Duration, consumers ...semel.Consumer) {
	t.Helper()
	if err := advance(t, db, d, consumers); err != nil {
		t.Fatalf("inboxtest: advance by %s: %s", d, err)
	}
}

// ExpectDeadLetter lets a message of the consumer become a dead letter in later calls of [Advance]. id is the id
// of the message, or the name of a timer. The id of a job is its type, a colon and the result of its Spec.ID, such
// as "charge:inv-7".
//
// When the test ends, it fails unless that message has become a dead letter.
func ExpectDeadLetter(t testing.TB, db *DB, consumer semel.Consumer, id string) {
	t.Helper()
	if db == nil {
		t.Fatalf("inboxtest: expect a dead letter: the database is nil")
		return
	}
	expected := expectedLetter{consumer: addressOf(consumer), id: id}
	db.expected.Store(expected, true)

	t.Cleanup(func() {
		t.Helper()
		db.expected.Delete(expected)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), scenarioTimeout)
		defer cancel()
		switch letters, err := listLetters(ctx, db, expected.consumer, ""); {
		case err != nil:
			t.Errorf("inboxtest: look for the expected dead letter: %s", err)
		case !slices.ContainsFunc(letters, expected.matches):
			t.Errorf("inboxtest: message %q of consumer %q was expected to become a dead letter, but has not", id, consumer.Name)
		}
	})
}

// address identifies a consumer. Two schemas may have consumers of the same name.
type address struct{ schema, name string }

func addressOf(c semel.Consumer) address {
	return address{schema: cmp.Or(c.Config.Schema, schema.Default), name: c.Name}
}

type expectedLetter struct {
	consumer address
	id       string
}

func (e expectedLetter) matches(letter dlq.Letter) bool {
	return slices.Contains(idsOf(letter), e.id)
}

// idsOf returns the texts by which a test can name a dead letter's message.
func idsOf(letter dlq.Letter) []string {
	if name := producers.TimerName(letter.Message.ID); name != "" {
		return []string{letter.Message.ID, name}
	}
	return []string{letter.Message.ID}
}

// listLetters returns a consumer's dead letters in one state, or in all if state is empty.
func listLetters(ctx context.Context, db *DB, consumer address, state dlq.State) ([]dlq.Letter, error) {
	return dlq.NewStore(consumer.schema).List(ctx, db.Pool, dlq.Filter{Consumer: consumer.name, State: state, Limit: math.MaxInt32})
}

// timeline is one call of [Advance].
type timeline struct {
	db        *DB
	consumers []semel.Consumer

	// schemas names all of Semel's schemas in the database, also those of no given consumer.
	schemas []string

	// earlier has the ids of the dead letters that were open before the call.
	earlier map[address][]int64
}

func advance(t testing.TB, db *DB, left time.Duration, consumers []semel.Consumer) error {
	switch {
	case db == nil || db.name == "": // any other database may hold timers that are not the test's
		return errors.New("the database must come from Database or DatabaseOn")
	case left < 0:
		return errors.New("time cannot go back")
	}
	ctx := t.Context()
	line, err := newTimeline(ctx, db, consumers)
	if err != nil {
		return err
	}

	for {
		if err := line.runDue(ctx, t); err != nil {
			return err
		}
		wait, err := line.untilNextTimer(ctx)
		if err != nil || wait == never {
			return err
		}
		if err := line.pass(ctx, min(wait, left)); err != nil || wait > left {
			return err
		}
		left -= wait
	}
}

func newTimeline(ctx context.Context, db *DB, consumers []semel.Consumer) (*timeline, error) {
	const schemasSQL = `SELECT n.nspname::text FROM pg_proc AS p JOIN pg_namespace AS n ON n.oid = p.pronamespace WHERE p.proname = 'schedule_timer'`
	schemas, err := pgscan.All(ctx, db.Pool, pgx.RowTo[string], schemasSQL)
	if err != nil {
		return nil, err
	}

	line := &timeline{db: db, consumers: consumers, schemas: schemas, earlier: map[address][]int64{}}
	for _, c := range consumers {
		consumer := addressOf(c)
		letters, err := listLetters(ctx, db, consumer, dlq.Open)
		if err != nil {
			return nil, err
		}
		for i := range letters {
			line.earlier[consumer] = append(line.earlier[consumer], letters[i].ID)
		}
	}
	return line, nil
}

// runDue runs the messages that can run now, and returns an error if one was left behind or has died.
func (l *timeline) runDue(ctx context.Context, t testing.TB) error {
	ctx, cancel := context.WithTimeout(ctx, scenarioTimeout)
	defer cancel()
	if err := drain(ctx, t, l.db, l.consumers); err != nil {
		return err
	}
	if err := l.checkLetters(ctx); err != nil {
		return err
	}
	return l.checkOtherConsumers(ctx)
}

func (l *timeline) checkLetters(ctx context.Context) error {
	for _, c := range l.consumers {
		consumer := addressOf(c)
		letters, err := listLetters(ctx, l.db, consumer, dlq.Open)
		if err != nil {
			return err
		}
		isExpected := func(id string) bool {
			_, ok := l.db.expected.Load(expectedLetter{consumer: consumer, id: id})
			return ok
		}
		for i := range letters {
			letter := &letters[i]
			if !slices.Contains(l.earlier[consumer], letter.ID) && !slices.ContainsFunc(idsOf(*letter), isExpected) {
				return fmt.Errorf("message %q of consumer %q has become a dead letter, with the reason %s: %q. If the test expects that, call ExpectDeadLetter first",
					letter.Message.ID, c.Name, letter.Reason, letter.Errors)
			}
		}
	}
	return nil
}

// checkOtherConsumers returns an error if a message could run, but its consumer was not given.
func (l *timeline) checkOtherConsumers(ctx context.Context) error {
	for _, name := range l.schemas {
		records, err := inboxstore.New(name).List(ctx, l.db.Pool, inboxstore.Filter{State: inboxstore.StateReady, Limit: math.MaxInt32})
		if err != nil {
			return err
		}
		for i := range records {
			r := &records[i]
			isGiven := slices.ContainsFunc(l.consumers, func(c semel.Consumer) bool { return addressOf(c) == address{schema: name, name: r.Consumer} })
			if !isGiven && producers.TimerName(r.Message.ID) != producers.Clock {
				return fmt.Errorf("%s, is due in schema %q, but that consumer was not given", nameOf(r), name)
			}
		}
	}
	return nil
}

// movedTimers selects the timers for which time passes. The clock of a schedule compares its due time with the
// calendar, so it must stay in the present.
const movedTimers = `isfinite(due_at) AND name IS DISTINCT FROM '` + producers.Clock + `'`

// never is the wait for the next timer if there is none.
const never = time.Duration(math.MaxInt64)

// untilNextTimer returns the time until the next timer is due.
func (l *timeline) untilNextTimer(ctx context.Context) (time.Duration, error) {
	wait := never
	for _, name := range l.schemas {
		var next *time.Duration
		query := schema.Qualify(`SELECT min(due_at) - clock_timestamp() FROM semel.timers WHERE `+movedTimers, name)
		if err := l.db.Pool.QueryRow(ctx, query).Scan(&next); err != nil {
			return 0, err
		}
		if next != nil {
			wait = min(wait, max(*next, 0))
		}
	}
	return wait, nil
}

// pass brings all timers closer by d.
func (l *timeline) pass(ctx context.Context, d time.Duration) error {
	for _, name := range l.schemas {
		update := schema.Qualify(`UPDATE semel.timers SET due_at = due_at - $1::bigint * interval '1 microsecond' WHERE `+movedTimers, name)
		if _, err := l.db.Pool.Exec(ctx, update, d.Microseconds()); err != nil {
			return err
		}
	}
	return nil
}

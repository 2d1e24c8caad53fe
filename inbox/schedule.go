package inbox

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/calendar"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// This file runs cron jobs (ADR 37). A consumer with a schedule has one named timer, its clock, which is
// due at the next scheduled time. The inbox handles that timer itself, in a transaction called a tick.
//
// A tick sets the clock again, and sets a second timer that is due at once: the run. Only the run
// reaches the user's handler, so its failure cannot end the series. Its payload is the period since the
// previous run.
//
// Each process that has the schedule also repairs the clock regularly: it creates a missing one, or moves it
// to an earlier time. Package calendar computes all times.

const (
	// repairEvery is how often each process checks the clock, and repairAgain how soon after an error.
	repairEvery = time.Minute
	repairAgain = 5 * time.Second
)

var (
	errNoSchedule = handler.Permanent(fmt.Errorf("%w: this process has no Schedule: deploy one that has it, or remove the timer %s",
		handler.ErrUnknownType, producers.Clock))

	errScheduleEnded = handler.Permanent(errors.New("the schedule has no next run time: extend it and replay this dead letter, or remove the consumer"))
)

// scheduler starts the runs of one consumer. It is safe for concurrent use.
type scheduler struct {
	timers   Timers
	messages inboxstore.Store // reads the clock

	// lockName names the advisory lock of ticks and repairs. It includes the schema, because all schemas of a
	// database share its advisory locks.
	lockName string

	// calendar is nil in a process without a schedule.
	calendar *calendar.Calendar

	log             *slog.Logger
	warnedOfVarying sync.Once
	announced       sync.Once
}

// clockState is the clock's payload: the end of the last period, and the next scheduled time or zero.
// It is stored. It is an array, so that the handler of a release without schedules cannot decode it as
// the period of a run.
type clockState [2]time.Time

func (c clockState) lastEnd() time.Time { return c[0] }
func (c clockState) nextDue() time.Time { return c[1] }

func newScheduler(consumer string, cfg Config) *scheduler {
	return &scheduler{
		timers:   NewTimers(cfg.Schema, consumer).WithCodec(cfg.Codec),
		messages: inboxstore.New(cfg.Schema).WithCodec(cfg.Codec),
		lockName: producers.Clock + " " + cfg.Schema + " " + consumer,
		log:      cfg.Logger.With(slog.String("consumer", consumer), slog.String("schema", cfg.Schema)),
	}
}

func isClock(msg *handler.Message) bool {
	return msg.Type == producers.Clock && msg.Origin.Transport == producers.Timer && producers.TimerName(msg.ID) == producers.Clock
}

// setSchedule takes the Schedule of a semel.Consumer, or refuses it. It also checks that the timer of a run
// would be valid: its id includes the consumer's name, and its time must not be too far ahead.
func (s *scheduler) setSchedule(schedule func(time.Time) time.Time) (err error) {
	s.calendar, err = calendar.New(func(after time.Time) (next time.Time, err error) {
		if panicked := recovered(func() { next = schedule(after).UTC() }); panicked != nil {
			return next, panicked
		}
		return next, nil
	}, time.Now().UTC())
	if err == nil {
		longestID := producers.RunID(s.timers.consumer, time.Unix(0, 1)) // nanoseconds make the longest text
		err = (&Timer{ID: longestID, At: s.calendar.First()}).check()
	}
	if err != nil {
		return fmt.Errorf("check the Schedule of consumer %.64q: %w", s.timers.consumer, err)
	}
	return nil
}

// watchAnswers tests whether the schedule varies, which means that it gives different answers for one
// argument, and warns once if so. The [calendar] treats such a schedule differently, so this test must
// precede each of its decisions.
func (s *scheduler) watchAnswers(ctx context.Context, from time.Time) {
	if s.calendar.DetectVarying(from) {
		s.warnedOfVarying.Do(func() {
			s.log.WarnContext(ctx, "schedule function is not deterministic (same input, different next time): using the stored run times")
		})
	}
}

// interceptClock wraps the user's handler, so that the clock goes to [scheduler.tick] instead. A process
// without a schedule treats the clock as an unknown type, and so leaves it to another process.
func (s *scheduler) interceptClock(h handler.Func) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		switch {
		case !isClock(msg):
			return h(ctx, tx, msg)
		case s.calendar == nil:
			return errNoSchedule
		}
		return handler.JSON(s.tick)(ctx, tx, msg)
	}
}

// tick handles a clock that is due.
func (s *scheduler) tick(ctx context.Context, tx pgx.Tx, state clockState, msg *handler.Message) error {
	// A timer inherits the trace and correlation id of the message that sets it. The empty cause prevents that,
	// or all runs would form one trace and one history.
	ctx = handler.WithCause(ctx, &handler.Cause{})

	// An operator can reopen the dead letter of a clock that a newer clock has replaced. The old clock must then
	// do nothing. If latest is empty, no newer clock is known, so this one continues the series.
	now, latest, err := s.lock(ctx, tx)
	if err != nil || latest != msg.ID && latest != "" {
		return err
	}
	from, due := state.lastEnd(), state.nextDue()
	if now.Before(due) {
		// An operator has asked for an extra run. Its period ends at the time of the clock's claim, so that the
		// history of this clock can derive the run's id, and show its outcome.
		claim := []any{dedup.ConsumerID(s.timers.consumer), dedup.MessageID(msg.ID)}
		if err := pgscan.Into(ctx, tx, []any{pgscan.FiniteTime(&now)}, s.timers.tables.sql("claimed_at"), claim...); err != nil {
			return err
		}
		now = now.UTC()
	}
	s.watchAnswers(ctx, from)
	to, next, err := s.calendar.PeriodEnd(from, due, now)
	if err != nil {
		return fmt.Errorf("ask the Schedule: %w", err)
	}
	switch {
	case to.After(from):
		err = s.startRun(ctx, tx, from, to)
	case next.IsZero():
		err = errScheduleEnded
	case due.After(from): // the clock was set to a time that the current schedule does not have
		s.warnOfDrop(ctx, due, next)
	}
	if err != nil {
		return err
	}
	return s.setClock(ctx, tx, clockState{to, next})
}

// startRun sets the timer of the run for a period. Its id follows from the period's end, so a period gets
// only one run.
func (s *scheduler) startRun(ctx context.Context, tx pgx.Tx, from, to time.Time) error {
	payload, err := json.Marshal(struct{ From, To time.Time }{from, to})
	if err != nil {
		return err
	}
	name := s.timers.consumer
	return unlessDue(s.timers.Set(ctx, tx, Timer{ID: producers.RunID(name, to), Key: []byte(name), Type: name, Payload: payload}))
}

// setClock sets or moves the clock. Without a next time it is due at once, and becomes a dead letter.
func (s *scheduler) setClock(ctx context.Context, tx pgx.Tx, state clockState) error {
	payload, err := json.Marshal(state)
	if err != nil {
		return err
	}
	return s.timers.Set(ctx, tx, Timer{Name: producers.Clock, Type: producers.Clock, At: state.nextDue(), Payload: payload})
}

// unlessDue drops [ErrTimerDue]: the timer exists already, and is due or was handled.
func unlessDue(err error) error {
	if errors.Is(err, ErrTimerDue) {
		return nil
	}
	return err
}

// lock excludes other ticks and repairs until tx ends. It returns the database's time, and the id of the
// latest clock or "". Each timer of a name has an id of its own: see [nextTimerID].
func (s *scheduler) lock(ctx context.Context, tx pgx.Tx) (now time.Time, latest string, err error) {
	if err := tx.QueryRow(ctx, s.timers.tables.sql("lock_clock"), s.lockName).Scan(pgscan.FiniteTime(&now)); err != nil {
		return now, "", err
	}
	latest, err = s.messages.TimerOfName(ctx, tx, s.timers.consumer, producers.Clock)
	return now.UTC(), latest, err
}

// keepClockSet repairs the clock until ctx ends. While that fails, operators see an alarm.
func (s *scheduler) keepClockSet(ctx context.Context, pool *primary.Pool, timeout time.Duration, alarms *activity.Recorder) {
	for s.calendar != nil && ctx.Err() == nil {
		if err := s.repairOn(ctx, pool, timeout); err != nil && ctx.Err() == nil {
			s.log.WarnContext(ctx, "the schedule's timer cannot be checked: retrying", slog.Any("error", err))
			end := alarms.Alarm(activity.Unscheduled, "", err)
			for err != nil && pace.Sleep(repairAgain, ctx.Done()) {
				err = s.repairOn(ctx, pool, timeout)
			}
			end()
		}
		pace.Sleep(repairEvery, ctx.Done())
	}
}

func (s *scheduler) repairOn(ctx context.Context, pool *primary.Pool, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer conn.Release()
	// The server ends the transaction of a frozen process, whose lock would stop the clock for all.
	begin := fmt.Sprintf("BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL idle_in_transaction_session_timeout = %d", timeout.Milliseconds())
	return pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{BeginQuery: begin}, func(tx pgx.Tx) error { return s.repair(ctx, tx) })
}

// repair creates a missing clock, or moves it earlier. It never moves the clock later, because two
// processes with different schedules could then postpone it for ever.
func (s *scheduler) repair(ctx context.Context, tx pgx.Tx) error {
	now, latest, err := s.lock(ctx, tx)
	if err != nil {
		return err
	}
	state := clockState{now} // without a stored clock, the first period begins now
	found, err := s.messages.Load(ctx, tx, s.timers.consumer, producers.Clock)
	if err == nil {
		err = json.Unmarshal(found.Message.Payload, &state)
	}
	if err != nil && !errors.Is(err, inboxstore.ErrNotFound) {
		return err
	}
	s.watchAnswers(ctx, state.lastEnd())
	_, next, err := s.calendar.LastAndNext(state.lastEnd(), now)
	switch {
	case err != nil:
		return fmt.Errorf("ask the Schedule: %w", err)
	case next.IsZero() && latest != "": // the schedule has ended, which the latest clock reports
		return nil
	case found == nil || s.calendar.Replaces(next, state.nextDue()):
		state = clockState{state.lastEnd(), next}
		if err := unlessDue(s.setClock(ctx, tx, state)); err != nil {
			return err
		}
	}
	s.announced.Do(func() { s.announce(ctx, state, now) })
	return nil
}

// announce logs the next run. If a changed schedule drops the run for which the clock is set, announce warns
// now, because that tick can be weeks after the deploy.
func (s *scheduler) announce(ctx context.Context, state clockState, now time.Time) {
	from, due := state.lastEnd(), state.nextDue()
	next := s.calendar.NextRun(from, due, now)
	if next.IsZero() { // a dead letter reports the end
		return
	}
	if !next.Equal(due) && !due.IsZero() {
		s.warnOfDrop(ctx, due, next)
	}
	s.log.InfoContext(ctx, "schedule started", slog.Time("next_run", next))
}

// warnOfDrop reports a run that a changed schedule omits. An operator decides whether to add it, because
// an extra run could bill twice.
func (s *scheduler) warnOfDrop(ctx context.Context, dropped, next time.Time) {
	s.log.WarnContext(ctx, "schedule change skips a run: if the work cannot wait for the next run, add one with semel inbox run-now",
		slog.String("timer", producers.Clock), slog.Time("dropped", dropped), slog.Time("next_run", next))
}

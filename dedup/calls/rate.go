package calls

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/provider/request"
)

const (
	// minMargin is the least time that [Ledger.Rate] adds to its period.
	minMargin = 100 * time.Millisecond

	// maxPromise bounds the time for which an invitation keeps other messages from its turn.
	maxPromise = time.Second

	purgeRatesEvery = 10 * time.Minute

	// maxExtra bounds the time that is added to a turn for a distant database.
	maxExtra = time.Second
)

// Rate returns a value for httpbreaker.Config.MaxRate: at most n requests of each host or account
// begin in any period per, in all processes that share the call ledger's database and schema. It
// does no I/O, and panics unless n and per are positive.
//
// The requests are evenly spaced, so a pause does not allow a later burst, and the rate cannot
// serve as a daily quota. To allow for delays on the way, n requests take 5% longer than per, and
// at least 100 ms longer. Each request reserves its time slot in the database, and is not sent
// while the database is unavailable.
func (l *Ledger) Rate(n int, per time.Duration) breaker.Rate {
	if n <= 0 || per <= 0 {
		panic(fmt.Sprintf("calls: Rate of %d requests in %s: both must be positive", n, per))
	}
	margin := max(per/20, minMargin)
	gap := (per+margin)/time.Duration(n) + time.Microsecond // the database drops nanoseconds
	return request.RateOf(&schedule{ledger: l, gap: gap, window: margin / 2})
}

// schedule implements [request.Schedule] with one row for each name.
type schedule struct {
	ledger *Ledger
	gap    time.Duration

	// window is how late a request may begin. It is half of the margin, whose rest is left for the network.
	window time.Duration

	clock  dbClock
	purged pace.Throttle
}

// Gap implements [request.Schedule].
func (s *schedule) Gap() time.Duration { return s.gap }

// Book implements [request.Schedule].
func (s *schedule) Book(ctx context.Context, name string, c request.Claim) (turn request.Turn, err error) {
	s.purge(ctx)

	// The uncertainty of the database's clock shortens the window. With a distant database no window would be
	// left. Each turn is then longer, and the next one is later.
	extra := min(max(s.clock.uncertainty()-s.window/2, 0), maxExtra)

	var turnMicros, nowMicros int64
	args := []any{dedup.HashID([]byte(name)), interval(s.gap + extra), interval(c.Within), c.Yields, interval(request.MaxBooking + maxPromise)}
	asked, err := s.query(ctx, s.ledger.sql("book_turn"), args, &turn.IsBooked, &turnMicros, &nowMicros, nil)
	if err != nil {
		return request.Turn{}, sqlstate.MarkOutage(fmt.Errorf("book a turn under MaxRate: %w", err))
	}
	now := s.clock.note(reading{time.Duration(nowMicros) * time.Microsecond, asked, time.Now()})
	begins := now.at(time.Duration(turnMicros) * time.Microsecond)
	turn.From, turn.Until = begins.latest, begins.earliest.Add(s.window+extra)
	return turn, nil
}

// Invite implements [request.Schedule].
func (s *schedule) Invite(ctx context.Context, name string, n int) (invited int, next request.Turn, err error) {
	var micros int64
	args := []any{dedup.HashID([]byte(name)), interval(s.gap), interval(request.Lead), n, interval(maxPromise)}
	_, err = s.query(ctx, s.ledger.sql("invite"), args, &invited, &micros, nil)
	wait := time.Duration(micros) * time.Microsecond
	switch {
	case errors.Is(err, pgx.ErrNoRows), wait > request.MaxBooking+maxPromise+s.gap: // one booking sets the row anew
		return 1, request.Turn{From: time.Now().Add(s.gap)}, nil
	case err != nil:
		return 0, request.Turn{}, fmt.Errorf("ask for turns under MaxRate: %w", err)
	}
	return invited, request.Turn{From: time.Now().Add(wait)}, nil
}

// query runs a statement on the row of a name, and returns the time just before it was sent. If the pool's
// isolation level is above READ COMMITTED, concurrent statements collide, and it repeats them.
func (s *schedule) query(ctx context.Context, sql string, args []any, targets ...any) (asked time.Time, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.ledger.cfg.StatementTimeout)
	defer cancel()
	conn, err := s.ledger.pool.Acquire(ctx)
	if err != nil {
		return asked, err
	}
	defer conn.Release()
	for {
		asked = time.Now()
		err = conn.Explain(conn.QueryRow(ctx, sql, args...).Scan(targets...))
		if !sqlstate.IsCollision(err) {
			return asked, err
		}
	}
}

// purge deletes the rows of idle names, if that is due.
func (s *schedule) purge(ctx context.Context) {
	if !s.purged.DueEvery(purgeRatesEvery) {
		return
	}
	bounded, cancel := context.WithTimeout(ctx, time.Second) // a request is waiting
	defer cancel()
	_, err := s.ledger.pool.Exec(bounded, s.ledger.sql("purge_rates"))
	if err != nil && ctx.Err() == nil && !sqlstate.IsCollision(err) {
		s.ledger.cfg.Logger.WarnContext(ctx, "could not purge the idle names of MaxRate", slog.Any("error", err))
	}
}

package inboxmodel_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Some seeds of the mixed test ask whether a correct program keeps moving. Their processes are services
// with default settings, because short timeouts would end a stall before a checker could see it.
//
//	progress_test.go          the four checkers
//	progress_draw_test.go     their features, and the way from a seed to a history
//	progress_world_test.go    plays a history: processes, troubled keys and faults
//	progress_replica_test.go  one process, with its handler
//	progress_sender_test.go   the ways in, and the users' transactions
//	progress_carrier_test.go  a provider with a limit and a login

// The ways in which such a history can fail, besides those of every history.
const (
	bystanderWaits = "a healthy key waits for a troubled one"
	lockFailure    = "a transaction has failed by a lock"
	startRefused   = "a process cannot start or run"
	needsOperator  = "a passing fault has left a dead letter"
	unknownCall    = "a passing fault has left an unknown call"
)

// TestMixed_Progress plays a few fixed seeds of each checker. It shrinks no history, so that a mutant fails it soon.
func TestMixed_Progress(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name  string
		seeds []uint64
	}{
		{name: "Bystanders", seeds: []uint64{848, 864}},
		{name: "Transactions", seeds: []uint64{817, 893}},
		{name: "Restarts", seeds: []uint64{802, 814}},
		{name: "NoOperator", seeds: []uint64{807, 819}},
		{name: "Limit", seeds: []uint64{920, 924}},
		{name: "Login", seeds: []uint64{923, 927}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			th := newTheatre(t, len(tt.seeds))
			var players sync.WaitGroup
			for _, seed := range tt.seeds {
				players.Go(func() {
					if v := th.play(drawHistory(seed)); v.Broken != "" {
						t.Errorf("PROMISE BROKEN: %s\n%s\n\nTo repeat and shrink it: %s", v.Broken, v.Detail, repeatCommand(seed))
					}
				})
			}
			players.Wait()
		})
	}
}

// findWaiting returns those of the names $1 that have no effect.
const findWaiting = `SELECT name FROM unnest($1::text[]) AS name WHERE name NOT IN (SELECT name FROM took)`

// checkBystanders waits until all messages of healthy keys have their effects. The troubles last meanwhile.
// The deadline is shorter than the handler's timeout, which frees a stuck key's worker for a moment.
func (w *progressWorld) checkBystanders(ctx context.Context) error {
	var waiting []string
	for _, m := range w.announced() {
		if w.troubleOf(m.Key) == nil {
			waiting = append(waiting, m.Name)
		}
	}
	for moved := time.Now(); len(waiting) > 0; time.Sleep(4 * tick) {
		rows, _ := w.pool.Query(ctx, findWaiting, waiting)
		still, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err := cmp.Or(err, w.firstVerdict()); err != nil {
			return err
		}
		if len(still) < len(waiting) {
			waiting, moved = still, time.Now()
		}
		if time.Since(moved) > deadline {
			return &broken{verdict{bystanderWaits, fmt.Sprintf("%d messages wait, such as %s. The last warnings:\n%s",
				len(waiting), waiting[0], w.seen.lastWarnings())}}
		}
	}
	return nil
}

// checkAttempts requires that no attempt of a process has met a deadlock or failed, unless the history
// has a reason for that. Semel repeats such an attempt, so only the counts show it.
func (w *progressWorld) checkAttempts(r *replica) error {
	stats := r.inbox.Stats()
	if !w.History.Settings.has(usersTransactions) || stats.Reruns+stats.FailedAttempts == 0 {
		return nil
	}
	return &broken{verdict{lockFailure, fmt.Sprintf("a process has %d reruns and %d failed attempts. The last warnings:\n%s",
		stats.Reruns, stats.FailedAttempts, w.seen.lastWarnings())}}
}

// checkLetters requires that there is no dead letter. No message of these histories fails for ever.
func (w *progressWorld) checkLetters(ctx context.Context) error {
	letters, err := w.letters(ctx, "")
	if err != nil || len(letters) == 0 {
		return err
	}
	first := letters[0]
	return &broken{verdict{needsOperator, fmt.Sprintf("%d letters, the first for %s with the reason %s. The last warnings:\n%s",
		len(letters), nameOf(first.Message), first.Reason, w.seen.lastWarnings())}}
}

// checkCalls requires that each message has made one booking at the carrier, and that the ledger knows of it.
func (w *progressWorld) checkCalls(ctx context.Context) error {
	if !w.History.Settings.has(withCarrier) {
		return nil
	}
	for _, m := range w.announced() {
		switch n := w.carrier.bookingsOf(m.Name); {
		case n == 0:
			return &broken{verdict{lost, "the booking of " + m.String()}}
		case n > 1:
			return &broken{verdict{doubled, "the booking of " + m.String()}}
		}
	}
	var open int
	err := w.pool.QueryRow(ctx, `SELECT count(*) FROM calls WHERE state <> $1`, int16(callstore.Done)).Scan(&open)
	if err != nil || open == 0 {
		return err
	}
	return &broken{verdict{unknownCall, fmt.Sprintf("%d calls are not done. The last warnings:\n%s", open, w.seen.lastWarnings())}}
}

// checkEffects requires one effect of each message, and the order of each key where the manual promises it.
// Progress must not be bought with either.
func (w *progressWorld) checkEffects(ctx context.Context) error {
	rows, _ := w.pool.Query(ctx, `SELECT name, moment, day, edited FROM took`)
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[took])
	if err != nil {
		return err
	}
	effects := map[string][]moment{}
	for _, e := range all {
		effects[e.Name] = append(effects[e.Name], e.Moment)
	}
	for _, m := range w.announced() {
		switch n := len(effects[m.Name]); {
		case n == 0:
			return &broken{verdict{lost, m.String()}}
		case n > 1:
			return &broken{verdict{doubled, m.String()}}
		}
	}
	if !w.promisesOrder() {
		return nil
	}
	for line, names := range w.accepted {
		for i := 1; i < len(names); i++ {
			if effects[names[i]][0] < effects[names[i-1]][0] {
				return &broken{verdict{reordered, fmt.Sprintf("%s has overtaken %s, with the key %s and by %s", names[i], names[i-1], line.key, line.way)}}
			}
		}
	}
	return nil
}

// promisesOrder reports whether the messages of one key and one way in must run in the order of their commits.
func (w *progressWorld) promisesOrder() bool {
	settings := w.History.Settings
	if settings.has(webProcess) && settings.has(restarts) {
		return false // the web process has BestEffort until it learns of another ordering
	}
	if settings.has(withSource) || settings.has(viaInbox) {
		return true
	}
	hasRetries := settings.has(noOperator) || settings.has(withCarrier) || slices.ContainsFunc(w.History.Steps, func(s step) bool { return s.Do == failKey })
	return len(w.replicas) == 1 && !hasRetries
}

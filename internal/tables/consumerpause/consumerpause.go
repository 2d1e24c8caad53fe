// Package consumerpause stores the pauses that operators put on consumers. Each process of a
// consumer reads its pause, and starts no handler while it lasts.
package consumerpause

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

// MaxReason is the length of the longest reason, in characters. The audit keeps no more.
const MaxReason = 1000

// CatchUpFor is the time after a resume in which messages that arrived during the pause may still
// wait. Meanwhile the consumer purges no records of handled messages.
const CatchUpFor = 6 * time.Hour

// ErrNoConsumer is returned for a name that no process has registered.
var ErrNoConsumer = errors.New("no such consumer")

//go:embed queries
var queries embed.FS

// State says whether a consumer is paused.
type State struct {
	Consumer string

	// Since, By and Reason are zero unless the consumer is paused. By and Reason may be empty.
	Since      time.Time
	By, Reason string

	// ResumedAt is the time of the last resume, or zero.
	ResumedAt time.Time
}

// Paused reports whether the consumer is paused.
func (s State) Paused() bool { return !s.Since.IsZero() }

// CaughtUpAt returns the time of the last resume plus [CatchUpFor].
func (s State) CaughtUpAt() time.Time { return s.ResumedAt.Add(CatchUpFor) }

// LeavesBacklog reports whether messages of a pause may still wait.
func (s State) LeavesBacklog() bool { return s.Paused() || time.Since(s.ResumedAt) < CatchUpFor }

// HasLost reports whether s lacks the pause of an earlier state, although no resume has followed. A
// failover or a restore can cause that. HasLost compares the two values of ResumedAt, and not
// ResumedAt with Since, because the clock of a new server may be behind.
func (s State) HasLost(earlier State) bool {
	return earlier.Paused() && !s.Paused() && !s.ResumedAt.After(earlier.ResumedAt)
}

// DB is a pool or a connection.
type DB interface {
	BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error)
}

// Store reads and writes the pauses of one schema. It is safe for concurrent use.
type Store struct {
	sql       sqlfiles.Set
	decisions audit.Store
}

// NewStore returns the store of a schema. An empty name means the default schema.
func NewStore(schemaName string) Store {
	return Store{sql: sqlfiles.Load(queries, schemaName), decisions: audit.NewStore(schemaName)}
}

// List returns the state of every registered consumer, paused or not, by name.
func (s Store) List(ctx context.Context, q pgscan.Querier) ([]State, error) {
	states, err := pgscan.All(ctx, q, decodeState, s.sql("list"))
	if err != nil {
		return nil, fmt.Errorf("list the pauses of consumers: %w", err)
	}
	return states, nil
}

// Load returns the state of one consumer, or [ErrNoConsumer].
func (s Store) Load(ctx context.Context, db dedup.DB, consumer string) (State, error) {
	state, _, err := s.LoadWithOrdering(ctx, db, consumer)
	return state, err
}

// LoadWithOrdering is [Store.Load] for the consumer's own processes. The same row has the ordering with which the
// consumer last started, so they need no read of their own for that. It is "" if none is recorded.
func (s Store) LoadWithOrdering(ctx context.Context, db dedup.DB, consumer string) (state State, ordering string, err error) {
	state, err = scanState(db.QueryRow(ctx, s.sql("load"), consumer), &ordering)
	if errors.Is(err, pgx.ErrNoRows) {
		return State{}, "", ErrNoConsumer
	}
	return state, ordering, err
}

func decodeState(row pgx.CollectableRow) (State, error) { return scanState(row) }

// scanState reads a state, and any further columns into more.
func scanState(row pgx.Row, more ...any) (s State, err error) {
	var since, resumed pgtype.Timestamptz
	err = row.Scan(append([]any{&s.Consumer, pgscan.Time(&since), &s.By, &s.Reason, pgscan.Time(&resumed)}, more...)...)
	s.Since, s.ResumedAt = since.Time.UTC(), resumed.Time.UTC()
	return s, err
}

// CheckReason returns an error unless reason can be stored whole. An empty reason is valid.
func CheckReason(reason string) error {
	if utf8.RuneCountInString(reason) > MaxReason || !utf8.ValidString(reason) || strings.ContainsRune(reason, 0) {
		return fmt.Errorf("the reason must be text of at most %d characters", MaxReason)
	}
	return nil
}

// Pause pauses a consumer, and returns its state. A paused consumer keeps its first pause.
func (s Store) Pause(ctx context.Context, db DB, consumer, by, reason string) (_ State, changed bool, err error) {
	d := audit.Decision{Action: audit.Pause, Consumer: consumer, By: by, Detail: reason}
	return s.decide(ctx, db, &d, s.sql("pause"), consumer, by, reason)
}

// Resume ends the pause of a consumer, if it has one, and returns its state. It advances
// [State.ResumedAt] even if changed is false, because a process may still hold a pause that a restore
// has removed: see [State.HasLost].
func (s Store) Resume(ctx context.Context, db DB, consumer, by string) (_ State, changed bool, err error) {
	d := audit.Decision{Action: audit.Resume, Consumer: consumer, By: by}
	return s.decide(ctx, db, &d, s.sql("resume"), consumer, nil)
}

// ResumeSeen is [Store.Resume] for the pause that began at since. If that pause has ended, it
// changes nothing.
func (s Store) ResumeSeen(ctx context.Context, db DB, consumer, by string, since time.Time) (_ State, changed bool, err error) {
	d := audit.Decision{Action: audit.Resume, Consumer: consumer, By: by}
	return s.decide(ctx, db, &d, s.sql("resume"), consumer, since)
}

// WriteBack stores a pause again that a failover or a restore has removed, unless an operator has paused
// or resumed the consumer since. It records no decision in the audit.
func (s Store) WriteBack(ctx context.Context, db dedup.DB, lost State) (written bool, err error) {
	tag, err := db.Exec(ctx, s.sql("write_back"), lost.Consumer, lost.Since, lost.By, lost.Reason, lost.ResumedAt)
	if err != nil {
		return false, fmt.Errorf("write back the pause of consumer %q: %w", lost.Consumer, err)
	}
	return tag.RowsAffected() > 0, nil
}

// decide runs an update of the consumer's row. If that begins or ends a pause, it records d in the audit,
// in the same transaction. It locks the row first. Otherwise the update could find no row, the consumer
// could register right after it, and the caller would get an unpaused state without an error.
func (s Store) decide(ctx context.Context, db DB, d *audit.Decision, update string, args ...any) (state State, changed bool, err error) {
	err = errors.Join(dedup.CheckConsumer(d.Consumer), dlqstore.CheckOwner(d.By), CheckReason(d.Detail))
	if err == nil {
		err = pgx.BeginTxFunc(ctx, db, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
			var wasPaused bool
			err := tx.QueryRow(ctx, s.sql("lock"), d.Consumer).Scan(&d.ConsumerID, &wasPaused)
			if errors.Is(err, pgx.ErrNoRows) {
				return ErrNoConsumer
			}
			if err == nil {
				_, err = tx.Exec(ctx, update, args...)
			}
			if err == nil {
				state, err = s.Load(ctx, tx, d.Consumer)
			}
			changed = state.Paused() != wasPaused
			if err == nil && changed {
				err = s.decisions.Record(ctx, tx, *d)
			}
			return err
		})
	}
	if err != nil {
		return State{}, false, fmt.Errorf("%s consumer %.255q: %w", d.Action, d.Consumer, err)
	}
	return state, changed, nil
}

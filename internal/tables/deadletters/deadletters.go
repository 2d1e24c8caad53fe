// Package deadletters applies an operator's decisions on dead letters: replay, reopen,
// discard and remove. Package inbox passes one letter, and package dlqjobs passes many.
//
// # Lock order
//
// Decisions run beside workers. To avoid deadlocks, each takes its locks in a worker's order:
//
//  1. the claims, sorted by message id
//  2. the keys, sorted by consumer and lock number
//  3. the rows of the inbox
//  4. the dead letters
//
// The caller reads the letters beforehand, without a lock. So the last statement verifies
// that each is still in an expected state.
//
// The caller's transaction must be READ COMMITTED, and must roll back after an error.
package deadletters

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/tables/stored"
)

//go:embed queries
var queries embed.FS

var (
	// ErrChanged is returned when a letter is no longer in an expected state.
	ErrChanged = errors.New("a concurrent replay or operator action changed a dead letter")

	// ErrHandled is returned by [Store.Reopen] when the message is no longer on record as skipped.
	ErrHandled = errors.New("the dead letter's message was already handled")
)

// ClaimError marks an error of the claims, the only step that waits for a running handler.
type ClaimError struct{ Err error }

func (e *ClaimError) Error() string { return e.Err.Error() }
func (e *ClaimError) Unwrap() error { return e.Err }

// Letter is the part of a dead letter that a decision needs.
type Letter struct {
	ID int64

	// Claim is the message's record for processed_messages. A replay handles the message under the id in this
	// record. Its Outcome is ignored.
	Claim dedup.Entry

	// ReusedID is set for a mismatch: a message with a known id and different content. It is the id under
	// which the message arrived, while Claim has a derived id.
	ReusedID *dedup.ID

	// Key is the key of the message. It may be empty.
	Key []byte
}

// Replay describes a decision to handle messages again.
type Replay struct {
	// By names the operator.
	By string

	// From lists the states in which a letter may be replayed.
	From []dlq.State

	// Lease reserves the rows for a caller that handles the messages itself.
	// With the zero value any poller may take them.
	Lease stored.Lease

	// Row may be set for a replay of one letter. It receives the place of the message's row in the inbox.
	// If it is set and a trigger drops that row, the replay fails with [pgx.ErrNoRows].
	Row *stored.Row

	// Edit, if set, runs after the keys and the rows are locked. So it may lock and change the letters
	// without breaking the lock order.
	Edit func() error
}

// Discard describes a decision not to handle messages.
type Discard struct {
	// By names the operator.
	By string

	// From lists the states in which a letter may be discarded.
	From []dlq.State

	// Limits bound the wait for a handler that is running one of the messages.
	Limits dedupstore.Limits
}

// Store applies decisions in one schema. It is safe for concurrent use.
type Store struct {
	schema string
	sql    sqlfiles.Set
	rows   stored.Table
	claims dedupstore.Store
}

// NewStore returns the store of the named schema.
func NewStore(schemaName string) Store {
	return Store{
		schema: schemaName,
		sql:    sqlfiles.Load(queries, schemaName),
		rows:   stored.New(schemaName, 0), // a decision only queues statements, so it needs no timeout
		claims: dedupstore.New(schemaName),
	}
}

// Replay puts the messages of letters into the inbox, in their order, and sets the letters
// to replaying. A parked message keeps its place. Any other goes to the end of its key.
//
// Replay takes no claim: the worker that handles a message does so.
func (s Store) Replay(ctx context.Context, tx pgx.Tx, letters []Letter, r Replay) error {
	b := &pgx.Batch{}
	s.queueKeyLocks(b, letters)
	for _, group := range byConsumer(letters) {
		replays := make([]stored.Replay, len(group))
		for i, l := range group {
			replays[i] = stored.Replay{ID: l.Claim.MessageID, LetterID: l.ID, Key: l.Key}
		}
		replays[0].Row = r.Row
		s.rowsOf(group[0]).QueueReplays(b, replays, r.Lease)
	}
	if r.Edit != nil {
		if err := tx.SendBatch(ctx, b).Close(); err != nil {
			return err
		}
		if err := r.Edit(); err != nil {
			return err
		}
		b = &pgx.Batch{}
	}
	s.queueForgetCrashes(b, letters)
	queueGuard(b, tx, letters)
	s.rows.QueueDecision(b, IDs(letters), dlq.Replaying, r.By, r.From...).Exec(ChangesAll(letters))
	return tx.SendBatch(ctx, b).Close()
}

// Reopen is [Store.Replay] for a discarded letter, whose message is on record as skipped.
// It first makes that record claimable again.
func (s Store) Reopen(ctx context.Context, tx pgx.Tx, letter Letter, r Replay) error {
	reopened, err := s.claims.Reopen(ctx, tx, letter.Claim)
	if err != nil {
		return err
	}
	if !reopened {
		return ErrHandled
	}
	// The discard has marked the message's done calls for an operator. The replay needs their results again.
	if err := s.changeCalls(ctx, tx, s.sql("calls_reopened"), letter); err != nil {
		return err
	}
	return s.Replay(ctx, tx, []Letter{letter}, r)
}

// Discard records the messages of letters as skipped, unblocks their keys and sets the
// letters to discarded. It returns those letters. It leaves out a letter that a replay
// has resolved meanwhile.
func (s Store) Discard(ctx context.Context, tx pgx.Tx, letters []Letter, d Discard) ([]Letter, error) {
	claimed, err := s.claimAsSkipped(ctx, tx, letters, d.Limits)
	if err == nil && len(claimed) < len(letters) {
		// Some ids are on record as handled. Usually a replay has handled the message, and has resolved its
		// letter in the same transaction, so that letter is left out. If a letter is still undecided, the
		// record belongs to another message, for example to one that has this id as its second id, an
		// alias. Such a letter is discarded, and the record stays.
		letters, err = s.claimedOrUndecided(ctx, tx, letters, claimed, d.From)
	}
	if err != nil {
		return nil, err
	}
	b := &pgx.Batch{}
	s.queueKeepReused(b, letters)
	s.queueKeyLocks(b, letters)
	for _, l := range letters {
		// Delete the message's row, and make the next message of its key ready. The NULL owner deletes the row
		// even if a process has leased it. The nil arguments decline the statements' results.
		rows := s.rowsOf(l)
		rows.QueueRemove(b, l.Claim.MessageID, pgtype.UUID{}, nil)
		rows.QueueReadyNext(b, stored.KeyHash(l.Key), nil)
	}
	s.queueForgetCrashes(b, letters)
	queueGuard(b, tx, letters)
	s.rows.QueueDecision(b, IDs(letters), dlq.Discarded, d.By, d.From...).Exec(ChangesAll(letters))
	return letters, tx.SendBatch(ctx, b).Close()
}

// claimedOrUndecided returns the letters that are among claimed, or in one of the states from.
func (s Store) claimedOrUndecided(ctx context.Context, tx pgx.Tx, letters, claimed []Letter, from []dlq.State) ([]Letter, error) {
	states := make([]string, len(from))
	for i, state := range from {
		states[i] = string(state)
	}
	ids, err := pgscan.All(ctx, tx, pgx.RowTo[int64], s.sql("in_state"), IDs(letters), states)
	ids = append(ids, IDs(claimed)...)
	return slices.DeleteFunc(slices.Clone(letters), func(l Letter) bool { return !slices.Contains(ids, l.ID) }), err
}

// Waiting is a timer, or a message in the inbox that has no dead letter.
type Waiting struct {
	Claim  dedup.Entry
	Key    []byte
	Seq    int64
	Errors []string

	// ReusedID is set for a mismatch that waits in the inbox, because inbox.Config.Shadow lets mismatches run.
	// It is the id under which the message arrived.
	ReusedID *dedup.ID
}

// Remove is [Store.Discard] for a message that has no dead letter. It moves the message
// into a new, discarded letter and returns the id of that letter. It returns
// [pgx.ErrNoRows] if the message was handled or became a dead letter meanwhile.
func (s Store) Remove(ctx context.Context, tx pgx.Tx, w Waiting, by string, limits dedupstore.Limits) (int64, error) {
	// If the message is a timer, it first moves into the inbox. That locks the timer before the claim, in the
	// same order as the other writers of timers. w.Seq then receives the seq of the new row. For any other
	// message the statement returns no row, and w.Seq stays.
	err := pgscan.Each(ctx, tx, []any{&w.Seq}, func() {}, s.sql("admit"), w.Claim.ConsumerID, w.Claim.MessageID, w.Seq)
	if err != nil {
		return 0, err
	}
	letter := Letter{Claim: w.Claim, ReusedID: w.ReusedID, Key: w.Key}
	claimed, err := s.claimAsSkipped(ctx, tx, []Letter{letter}, limits)
	if err != nil {
		return 0, err
	}
	if len(claimed) == 0 {
		return 0, pgx.ErrNoRows
	}
	b := &pgx.Batch{}
	s.queueKeepReused(b, claimed)
	s.queueKeyLocks(b, claimed)
	b.Queue(s.sql("remove"), w.Claim.ConsumerID, w.Claim.MessageID, w.Seq, by, w.Errors).
		QueryRow(func(row pgx.Row) error { return row.Scan(&letter.ID) })
	s.rowsOf(letter).QueueReadyNext(b, stored.KeyHash(w.Key), nil)
	s.queueForgetCrashes(b, claimed)
	err = tx.SendBatch(ctx, b).Close()
	return letter.ID, err
}

// claimAsSkipped takes over the records of stored or dead messages, and returns the letters
// that it has claimed. It waits for a running handler. If that handler commits, its letter is left out.
// It also marks the done calls of the claimed messages for an operator, because no handler will use their
// results.
func (s Store) claimAsSkipped(ctx context.Context, tx pgx.Tx, letters []Letter, limits dedupstore.Limits) ([]Letter, error) {
	letters = slices.SortedFunc(slices.Values(letters), func(a, b Letter) int {
		return bytes.Compare(a.Claim.MessageID[:], b.Claim.MessageID[:])
	})
	var claimed []Letter
	b := &pgx.Batch{}
	for _, l := range letters {
		l.Claim.Outcome = handler.Skipped
		s.claims.QueueClaim(b, l.Claim, dedupstore.Form{HasRow: true}, limits).Exec(func(tag pgconn.CommandTag) error {
			if tag.RowsAffected() == 1 {
				claimed = append(claimed, l)
			}
			return nil
		})
	}
	if err := tx.SendBatch(ctx, b).Close(); err != nil {
		return nil, &ClaimError{Err: err}
	}
	return claimed, s.changeCalls(ctx, tx, s.sql("calls_unused"), claimed...)
}

// queueKeepReused calls [stored.Table.QueueKeepReused] for each mismatch, so that its copies are still
// recognised. That may insert a record, so it counts as a claim in the lock order.
func (s Store) queueKeepReused(b *pgx.Batch, letters []Letter) {
	for _, l := range letters {
		if l.ReusedID != nil {
			s.rowsOf(l).QueueKeepReused(b, *l.ReusedID, l.Claim)
		}
	}
}

// changeCalls runs a statement on the calls of each letter's message. It does nothing if the database role
// may not change the ledger.
func (s Store) changeCalls(ctx context.Context, tx pgx.Tx, sql string, letters ...Letter) error {
	if may, err := stored.MayChangeCalls(ctx, tx, s.schema); !may || len(letters) == 0 {
		return err
	}
	b := &pgx.Batch{}
	for _, l := range letters {
		b.Queue(sql, l.Claim.ConsumerID, l.Claim.MessageID)
	}
	return tx.SendBatch(ctx, b).Close()
}

func (s Store) queueKeyLocks(b *pgx.Batch, letters []Letter) {
	for _, group := range byConsumer(letters) {
		keys := make([]pgtype.Int8, len(group))
		for i, l := range group {
			keys[i] = stored.KeyHash(l.Key)
		}
		s.rowsOf(group[0]).QueueLockAll(b, keys)
	}
}

// queueGuard makes the batch fail with [ErrChanged] if the letter is no longer as the operator saw it. Only
// a tx that is a [control.LetterGuard] asks for this check.
func queueGuard(b *pgx.Batch, tx pgx.Tx, letters []Letter) {
	if guard, ok := tx.(control.LetterGuard); ok {
		guard.QueueGuard(b).Exec(ChangesAll(letters))
	}
}

// queueForgetCrashes clears the crash marks in the journal, so that a replay has new attempts.
func (s Store) queueForgetCrashes(b *pgx.Batch, letters []Letter) {
	consumers := make([]int32, len(letters))
	for i, l := range letters {
		consumers[i] = l.Claim.ConsumerID
	}
	b.Queue(s.sql("forget_marks"), consumers, MessageIDs(letters))
}

func (s Store) rowsOf(l Letter) *stored.Table { return s.rows.Of(l.Claim.ConsumerID) }

// byConsumer returns one group for each consumer, sorted by its id. Within a group the
// letters keep their order.
func byConsumer(letters []Letter) [][]Letter {
	lettersOf := map[int32][]Letter{}
	for _, l := range letters {
		lettersOf[l.Claim.ConsumerID] = append(lettersOf[l.Claim.ConsumerID], l)
	}
	var groups [][]Letter
	for _, consumer := range slices.Sorted(maps.Keys(lettersOf)) {
		groups = append(groups, lettersOf[consumer])
	}
	return groups
}

// ChangesAll returns the callback for a statement that must change each of letters.
// The callback fails with [ErrChanged] otherwise.
func ChangesAll(letters []Letter) func(pgconn.CommandTag) error {
	return func(tag pgconn.CommandTag) error {
		if tag.RowsAffected() != int64(len(letters)) {
			return ErrChanged
		}
		return nil
	}
}

// IDs returns the ids of letters.
func IDs(letters []Letter) []int64 {
	ids := make([]int64, len(letters))
	for i, l := range letters {
		ids[i] = l.ID
	}
	return ids
}

// MessageIDs returns the ids under which the messages of letters are claimed.
func MessageIDs(letters []Letter) []pgtype.UUID {
	ids := make([]pgtype.UUID, len(letters))
	for i, l := range letters {
		ids[i] = pgtype.UUID{Bytes: l.Claim.MessageID, Valid: true}
	}
	return ids
}

package callstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// ErrNotFound is returned by [Store.Load] when there is no such call.
var ErrNotFound = errors.New("no such call")

// defaultPage is the default of [Filter.Limit].
const defaultPage = 100

// Ref identifies a call.
type Ref struct {
	ConsumerID int32
	MessageID  dedup.ID
	Step       string
}

// Record is a call as stored in the ledger.
type Record struct {
	Ref

	// Consumer is the name of the consumer, or empty if it is not registered.
	Consumer string

	// Message is the message's id as the producer wrote it.
	Message string

	State      State
	Generation int    // starts at 1, and rises when the call is made again under a new key: see calls.Call.Generation
	Attempts   int    // how often the ledger has recorded that it is about to send the call
	Key        string // idempotency key

	CreatedAt time.Time
	UpdatedAt time.Time

	// SentFirst is the earliest time at which the provider may have seen Key. It
	// is zero if Key was never sent.
	SentFirst time.Time

	// Deadline is the latest time at which the last attempt can end.
	Deadline time.Time

	// LeaseUntil is when the lease expires, or zero if there is no lease.
	LeaseUntil time.Time

	// UnderWay reports whether a worker holds the lease or the last attempt may be
	// in progress.
	UnderWay bool

	// Error is the last recorded error. If the call was not repeated after that error, the text begins with
	// the reason why it was not. For a call that is [Done], it is the reason why the result was not kept.
	Error string

	// ErrorBody is the body of the last error that the provider answered with.
	ErrorBody ErrorBody

	// ResolvedBy names the operator who last resolved the call.
	ResolvedBy string

	// Epoch rises with each new owner and each decision.
	Epoch int64

	// Unused reports that the call was done, and is [Unknown] only because its message ended without its effect.
	Unused bool

	// LetterID and LetterState describe the message's dead letter. LetterID is 0
	// if there is none.
	LetterID    int64
	LetterState string

	// Result is the result of a call that is or was [Done]. [Store.List] omits it.
	// Encoded reports whether Result is still encoded by a codec, under the key
	// KeyID.
	Result  []byte
	Encoded bool
	KeyID   string

	// Facts is for [Judge]. [Store.List] omits it, and the fields below.
	Facts Facts

	ownError  string // Error without the mark of an unused call
	decisions int64  // changes with each decision on a call of the message

	// These report which rows the message has besides its dead letter.
	hasRecord, hasInboxRow bool
}

// Version changes when the call is sent again, and with each decision on a call of its message. The record
// must come from [Store.Load].
func (r *Record) Version() string { return fmt.Sprintf("%s.%d.%d", r.State, r.Attempts, r.decisions) }

// Filter selects the calls to list. The zero value matches all calls.
type Filter struct {
	// Consumer is a consumer's name. Empty matches all consumers.
	Consumer string

	// State and Step must match exactly, unless they are zero.
	State State
	Step  string

	// Open selects [Started] and [Unknown] calls without an active lease. It
	// includes calls whose lease was manually set never to expire.
	Open bool

	// Message is the id of a message, or the UUID under which it is claimed. Empty
	// matches all messages. It also matches a replayed mismatch, which has reused that id.
	Message string

	// Limit is the maximum number of calls. Defaults to 100.
	Limit int
}

// List returns calls, newest first, without their results.
func (s Store) List(ctx context.Context, q Querier, f Filter) ([]Record, error) {
	if f.Limit < 0 {
		return nil, fmt.Errorf("list calls: limit %d must not be negative", f.Limit)
	}
	if f.Limit == 0 {
		f.Limit = defaultPage
	}
	var consumer pgtype.Int4
	if f.Consumer != "" {
		consumer = pgtype.Int4{Int32: dedup.ConsumerID(f.Consumer), Valid: true}
	}
	var ids []pgtype.UUID
	if f.Message != "" {
		ids = append(ids, pgtype.UUID{Bytes: dedup.MessageID(f.Message), Valid: true})
		var claimedAs pgtype.UUID
		if claimedAs.Scan(f.Message) == nil {
			ids = append(ids, claimedAs)
		}
	}
	state := pgtype.Int2{Int16: int16(f.State), Valid: f.State != 0}
	records, err := pgscan.All(ctx, q, decodeRecord, s.sql("list"), consumer, state, f.Open, f.Step, ids, f.Limit)
	if err != nil {
		return nil, fmt.Errorf("list calls: %w", err)
	}
	return records, nil
}

// Load returns one call with its result. The error wraps [ErrNotFound] when there is
// none, and [handler.ErrCodec] when the store has a codec that cannot decode the
// result.
func (s Store) Load(ctx context.Context, q Querier, ref Ref) (*Record, error) {
	r, err := pgscan.One(ctx, q, decodeWithFacts, s.sql("load"), ref.ConsumerID, ref.MessageID, ref.Step)
	if errors.Is(err, pgx.ErrNoRows) {
		err = ErrNotFound
	}
	if err == nil && s.codec != nil && r.Encoded {
		r.Result, err = msgrow.Payload{Bytes: r.Result, KeyID: r.KeyID, Encoded: true}.Decode(ctx, s.codec)
		r.Encoded = false
	}
	if err != nil {
		return nil, fmt.Errorf("load call %.64q of message %s: %w", ref.Step, ref.MessageID, err)
	}
	s.decodeErrorBody(ctx, &r.ErrorBody)
	return &r, nil
}

// NeedingResult returns up to limit done calls of open dead letters whose result is missing, or is from an
// operator. The handler may have failed for that reason. It omits the results, as [Store.List] does.
func (s Store) NeedingResult(ctx context.Context, q Querier, limit int) (records []Record, err error) {
	const newestLetters = 10_000
	refs, err := pgscan.All(ctx, q, pgx.RowToStructByPos[Ref], s.sql("needing_result"), limit, newestLetters)
	if err != nil {
		return nil, fmt.Errorf("list calls without a result: %w", err)
	}
	for _, ref := range refs {
		r, err := s.WithCodec(nil).Load(ctx, q, ref)
		if err != nil {
			return nil, err
		}
		r.Result, r.ErrorBody.Bytes = nil, nil
		records = append(records, *r)
	}
	return records, nil
}

// CountUnknown returns the number of [Unknown] calls, which need an operator.
func (s Store) CountUnknown(ctx context.Context, q Querier) (n int64, err error) {
	if err := q.QueryRow(ctx, s.sql("count")).Scan(&n); err != nil {
		return 0, fmt.Errorf("count calls with an unknown outcome: %w", err)
	}
	return n, nil
}

func decodeRecord(row pgx.CollectableRow) (r Record, err error) {
	err = r.scan(row)
	return r, err
}

func decodeWithFacts(row pgx.CollectableRow) (r Record, err error) {
	f := &r.Facts
	err = r.scan(row, &f.InProgress, &f.Resolved, &f.DoneByOperator, &f.Entered, &f.HasLaterCall, &f.Message,
		&r.ownError, &r.decisions, &r.hasRecord, &r.hasInboxRow)
	f.State, f.Unused, f.HasResult = r.State, r.Unused, len(r.Result) > 0
	if r.Unused {
		f.State = Done
	}
	f.NotKept = f.State == Done && r.ownError != ""
	return r, err
}

// scan reads the columns of list.sql into r, and any further ones into more.
func (r *Record) scan(row pgx.CollectableRow, more ...any) error {
	var created, updated, sentFirst, deadline, lease, bodyAt pgtype.Timestamptz
	var text, by, letterState, codec, bodyCodec pgtype.Text
	var letter pgtype.Int8
	err := row.Scan(append([]any{
		&r.ConsumerID, &r.MessageID, &r.Step, &r.Consumer, &r.Message,
		&r.State, &r.Generation, &r.Attempts, &r.Key, pgscan.Time(&created), pgscan.Time(&updated),
		pgscan.Time(&sentFirst), pgscan.Time(&deadline), pgscan.Time(&lease), &r.UnderWay, &text, &by, &letter, &letterState,
		pgscan.Bytes(&r.Result), &codec, pgscan.Time(&bodyAt), pgscan.Bytes(&r.ErrorBody.Bytes), &bodyCodec,
		&r.Epoch, &r.Unused,
	}, more...)...)
	r.CreatedAt, r.UpdatedAt = created.Time, updated.Time
	r.SentFirst, r.Deadline, r.LeaseUntil = sentFirst.Time, deadline.Time, lease.Time
	r.Error, r.ResolvedBy, r.LetterID, r.LetterState = text.String, by.String, letter.Int64, letterState.String
	r.Encoded, r.KeyID = codec.Valid, codec.String
	r.ErrorBody.At, r.ErrorBody.Encoded, r.ErrorBody.KeyID = bodyAt.Time, bodyCodec.Valid, bodyCodec.String
	return err
}

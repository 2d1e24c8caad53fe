package outboxstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// ErrNotFound is returned by [Store.Load] when there is no such event.
var ErrNotFound = errors.New("no such event")

// defaultLimit is the default of [Filter.Limit].
const defaultLimit = 100

// Filter selects the events to list. The zero value matches all.
type Filter struct {
	// State selects events in this state. Empty matches all.
	State State

	// AggregateType and AggregateID must match exactly, unless they are empty.
	AggregateType string
	AggregateID   string

	// Older selects events written at least this long ago, by the database's
	// clock.
	Older time.Duration

	// Limit is how many to list at most. Defaults to 100.
	Limit int
}

// List returns events without payloads and headers. A list of pending, waiting
// or quarantined events starts with the oldest. Other lists start with the
// highest id, which is the newest event unless writers choose their own ids.
//
// Listing pending, waiting or quarantined events is fast regardless of the
// number of published events. An aggregate filter scans all events of the
// state, which is slow for published ones.
func (s Store) List(ctx context.Context, q Querier, f Filter) ([]Record, error) {
	limit := cmp.Or(f.Limit, defaultLimit)
	if limit < 0 || f.Older < 0 {
		return nil, fmt.Errorf("list events: limit %d and age %s must not be negative", f.Limit, f.Older)
	}
	states := []State{StatePending, StateWaiting, StateQuarantined, StatePublished, StateDiscarded}
	if f.State != "" && !slices.Contains(states, f.State) {
		return nil, fmt.Errorf("list events: unknown state %q, want one of %q", f.State, states)
	}
	args := []any{f.AggregateType, f.AggregateID, f.Older, limit}
	sql := s.sql("list")
	switch f.State {
	case StatePending:
		sql = s.sql("list_pending")
	case StateWaiting, StateQuarantined:
		sql = s.sql("list_held")
		args = append(args, f.State == StateQuarantined)
	default:
		args = append(args, string(f.State))
	}
	records, err := pgscan.All(ctx, q, decodeRecord, sql, args...)
	if err != nil {
		return nil, fmt.Errorf("list events: %w", err)
	}
	return records, nil
}

// Load returns an event with its payload and headers. The error wraps
// [ErrNotFound] for an unknown id, and [handler.ErrCodec] if the store's codec
// cannot decode the payload. A store without a codec returns an encoded payload
// unchanged and sets [Record.Encoded].
func (s Store) Load(ctx context.Context, q Querier, id string) (*Record, error) {
	parsed, err := parseID(id)
	if err != nil {
		return nil, fmt.Errorf("load event %.64q: %w", id, err)
	}
	r, err := s.load(ctx, q, parsed)
	if err != nil {
		return nil, fmt.Errorf("load event %s: %w", parsed, err)
	}
	return r, nil
}

func (s Store) load(ctx context.Context, q Querier, id uuid.UUID) (*Record, error) {
	r, err := pgscan.One(ctx, q, decodeRecord, s.sql("load_record"), id)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil, ErrNotFound
	case err != nil:
		return nil, err
	case !r.Encoded || s.codec == nil:
		return &r, nil
	}
	stored := msgrow.Payload{Bytes: r.Payload, KeyID: r.KeyID, Encoded: true}
	r.Payload, err = stored.Decode(ctx, s.codec)
	if err != nil {
		return nil, err
	}
	r.Encoded = false
	return &r, nil
}

// parseID parses an event id. An invalid UUID returns ErrNotFound.
func parseID(id string) (uuid.UUID, error) {
	parsed, err := uuid.Parse(id)
	if err != nil {
		return uuid.Nil, fmt.Errorf("%w: an id is a UUID", ErrNotFound)
	}
	return parsed, nil
}

package inboxstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/stored"
)

// ErrNotFound is returned by [Store.Load] and [Store.LoadSeq] when the message is not in
// the inbox, usually because it was handled.
var ErrNotFound = errors.New("no such message in the inbox")

const defaultPage = 100

// Filter selects messages of the inbox. The zero value matches all.
type Filter struct {
	// Consumer is a consumer's name. Empty matches every consumer.
	Consumer string

	// State and Type must be equal where they are not empty.
	State State
	Type  string

	// Key must be equal where it is not empty.
	Key []byte

	// Limit is the size of a page. Defaults to 100.
	Limit int

	// After is the last Seq of the previous page, or 0 for the first page.
	After int64
}

// List returns a page of the inbox in the order stored, without payloads and headers.
// Timers come last.
//
// Filters by key, [StateReady] and [StateParked] use an index. Other filters scan the
// inbox.
func (s Store) List(ctx context.Context, q Querier, f Filter) ([]Record, error) {
	if f.Limit < 0 || f.After < 0 {
		return nil, fmt.Errorf("list the inbox: limit %d and after %d must not be negative", f.Limit, f.After)
	}
	if f.State != "" && !slices.Contains(states[:], f.State) {
		return nil, fmt.Errorf("list the inbox: unknown state %q; use one of %q", f.State, states)
	}
	search := search{state: f.State, kind: f.Type, key: stored.KeyHash(f.Key), after: f.After, limit: cmp.Or(f.Limit, defaultPage)}
	if f.Consumer != "" {
		search.consumer = pgtype.Int4{Int32: dedup.ConsumerID(f.Consumer), Valid: true}
	}
	records, err := s.search(ctx, q, search)
	if err != nil {
		return nil, fmt.Errorf("list the inbox: %w", err)
	}
	return records, nil
}

// search holds the arguments of queries/list.sql. A zero field matches all.
type search struct {
	consumer      pgtype.Int4
	state         State
	kind          string      // the message's type
	key           pgtype.Int8 // the hash of its key
	after, before int64       // bounds of its seq, the place in the inbox
	limit         int
	id            pgtype.UUID // id or seq selects a single message
	seq           int64
}

// search lists messages, and fills the rest of the page with timers, whose seq is higher. For a single
// id it reads the timers first, so that it cannot miss a timer that moves into the inbox meanwhile.
func (s Store) search(ctx context.Context, q Querier, w search) ([]Record, error) {
	first, second := s.searchMessages, s.searchTimers
	if w.id.Valid {
		first, second = second, first
	}
	found, err := first(ctx, q, w)
	w.limit -= len(found)
	if err != nil || w.limit == 0 {
		return found, err
	}
	more, err := second(ctx, q, w)
	return append(found, more...), err
}

func (s Store) searchMessages(ctx context.Context, q Querier, w search) ([]Record, error) {
	return pgscan.All(ctx, q, decodeRecord, s.sql("list"),
		w.consumer, string(w.state), w.kind, w.key, w.after, w.before, w.limit, w.id, w.seq)
}

func (s Store) searchTimers(ctx context.Context, q Querier, w search) ([]Record, error) {
	// Two searches cannot match a timer. One with w.before asks for the predecessors of a message, and a
	// timer is never among those. The other asks for a state other than scheduled or ready.
	if w.before != 0 || !slices.Contains([]State{"", StateReady, StateScheduled}, w.state) {
		return nil, nil
	}

	// QueryExecModeExec avoids a cached prepared statement. Its generic plan could use no index for the
	// optional filters, and would read all timers.
	return pgscan.All(ctx, q, decodeRecord, s.sql("list_timers"),
		pgx.QueryExecModeExec, w.consumer, string(w.state), w.kind, w.after, w.limit, w.id, w.seq, w.key)
}

// Whole is a message of the inbox with its payload, its dead letter and its
// predecessors.
type Whole struct {
	Record

	// Letter is the dead letter that holds the message, if it is parked or
	// replayed.
	Letter *dlq.Letter

	// Before holds the first 10 earlier messages of its key. CountBefore counts all of them,
	// up to 100,000. With inbox.BestEffort the message does not wait for them.
	Before      []Record
	CountBefore int64
}

// These bound [Whole.Before] and [Whole.CountBefore].
const (
	beforeShown   = 10
	beforeCounted = 100_000
)

// Load returns a stored message with its payload, its dead letter and its
// predecessors. The error wraps [ErrNotFound] when the inbox does not have it,
// and [handler.ErrCodec] when the store has a codec that cannot decode the
// payload. The id may also be an inbox.Timer.Name.
func (s Store) Load(ctx context.Context, q Querier, consumer, id string) (*Whole, error) {
	w, err := s.load(ctx, q, searchFor(consumer, id))
	if errors.Is(err, ErrNotFound) {
		w, err = s.loadByName(ctx, q, consumer, id)
	}
	if err != nil {
		return nil, fmt.Errorf("load message %.255q of consumer %q: %w", msgrow.Printable(id), consumer, err)
	}
	return w, nil
}

// loadByName loads the latest timer with this inbox.Timer.Name.
func (s Store) loadByName(ctx context.Context, q Querier, consumer, name string) (*Whole, error) {
	id, err := s.TimerOfName(ctx, q, consumer, name)
	if id == "" {
		return nil, cmp.Or(err, ErrNotFound)
	}
	return s.load(ctx, q, searchFor(consumer, id))
}

func searchFor(consumer, id string) search {
	return search{
		consumer: pgtype.Int4{Int32: dedup.ConsumerID(consumer), Valid: true},
		id:       pgtype.UUID{Bytes: dedup.MessageID(id), Valid: true},
	}
}

// LoadSeq is [Store.Load] by [Record.Seq], for a message without a readable id. It scans
// the whole inbox.
func (s Store) LoadSeq(ctx context.Context, q Querier, seq int64) (*Whole, error) {
	w, err := s.load(ctx, q, search{seq: seq})
	if err != nil {
		return nil, fmt.Errorf("load message at seq %d: %w", seq, err)
	}
	return w, nil
}

// load returns the message that the search selects, with its content and the earlier messages of its key.
func (s Store) load(ctx context.Context, q Querier, one search) (*Whole, error) {
	one.limit = 1
	found, err := s.search(ctx, q, one)
	switch {
	case err != nil:
		return nil, err
	case len(found) == 0:
		return nil, ErrNotFound
	}
	w := &Whole{Record: found[0]}
	if err := s.complete(ctx, q, w); err != nil {
		return nil, err
	}
	key := stored.KeyHash(w.Message.Key)
	if !key.Valid || w.State == StateScheduled {
		return w, nil
	}
	of := pgtype.Int4{Int32: w.ConsumerID, Valid: true}
	w.Before, err = s.search(ctx, q, search{consumer: of, key: key, before: w.Seq, limit: beforeShown})
	if err != nil {
		return nil, err
	}
	w.CountBefore, err = pgscan.One(ctx, q, pgx.RowTo[int64], s.sql("count_before"), of, key, w.Seq, beforeCounted)
	return w, err
}

// complete loads the payload and headers, from the message's dead letter if it has one. A letter that is
// missing or belongs to another consumer is no error here, and leaves w without that content.
// [Record.Damage] reports a missing letter.
func (s Store) complete(ctx context.Context, q Querier, w *Whole) error {
	if w.DeadLetterID != 0 {
		letter, err := s.letters.WithCodec(s.codec).Load(ctx, q, w.DeadLetterID)
		switch {
		case errors.Is(err, dlq.ErrNotFound):
			return nil
		case err != nil:
			return err
		case letter.ConsumerID == w.ConsumerID:
			w.Letter, w.Message, w.Altered = letter, letter.Message, letter.Altered
			w.Encoded, w.KeyID = letter.Encoded, letter.KeyID
		}
		return nil
	}
	content, err := pgscan.One(ctx, q, decodeContent, s.sql("content"), w.ConsumerID, w.MessageID)
	switch {
	case errors.Is(err, pgx.ErrNoRows): // handled meanwhile
		return ErrNotFound
	case err != nil:
		return err
	}
	payload := content.Payload()
	w.Message, w.Encoded, w.KeyID = content.Message(), payload.Encoded, payload.KeyID
	if s.codec != nil && w.Encoded {
		w.Encoded = false
		w.Message.Payload, err = payload.Decode(ctx, s.codec)
	}
	return err
}

// decodeContent reads a row of queries/content.sql.
func decodeContent(row pgx.CollectableRow) (*msgrow.Row, error) {
	content := &msgrow.Row{}
	return content, row.Scan(content.Targets()...)
}

// TimerOfName returns the id of the latest timer of a name, or "" if there is none.
func (s Store) TimerOfName(ctx context.Context, q Querier, consumer, name string) (id string, err error) {
	err = pgscan.Each(ctx, q, []any{&id}, func() {}, s.sql("named_timer"), dedup.ConsumerID(consumer), stored.AliasOfName(name))
	return id, err
}

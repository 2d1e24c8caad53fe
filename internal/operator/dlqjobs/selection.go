package dlqjobs

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/operator/retrying"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// maxToken bounds the input of [ParseSelection], in bytes.
const maxToken = 1 << 20

// Selection describes the open dead letters that matched a filter at one time. It holds their bounds and not
// their ids, so it is small enough for an HTML form. A removal has a selection of stored messages instead.
type Selection struct {
	Filter dlq.Filter

	// Retrying is set by [Store.SelectRetrying]. The selection then has the stored messages of that group
	// instead of letters, and Filter names only their consumer.
	//
	// Its name in a token differs from that in a job, so that a program which would ignore Search and Seqs
	// refuses the token.
	Retrying string `json:"RetryGroup,omitempty"`

	// Search is the text that an error of each stored message contains, or empty. Seqs lists those messages.
	// No bound could stand for them, because their errors change with each retry.
	Search string `json:",omitempty"`
	Seqs   Seqs   `json:",omitempty"`

	// Count is the number of letters, and LastID the highest id among them.
	Count, LastID int64

	// At is the database's time. Letters that fail later are not selected.
	At time.Time
}

// MaxInToken is the number of stored messages that are certain to fit into a [Selection.Token].
const MaxInToken = 100_000

// Seqs lists stored messages by their seq, in ascending order. Its text holds the differences between them,
// which take a byte or two each.
type Seqs []int64

// MarshalText implements [encoding.TextMarshaler].
func (s Seqs) MarshalText() ([]byte, error) {
	var packed []byte
	var previous int64
	for _, seq := range s {
		packed = binary.AppendVarint(packed, seq-previous)
		previous = seq
	}
	return base64.RawURLEncoding.AppendEncode(nil, packed), nil
}

// UnmarshalText implements [encoding.TextUnmarshaler].
func (s *Seqs) UnmarshalText(text []byte) error {
	packed, err := base64.RawURLEncoding.AppendDecode(nil, text)
	if err != nil {
		return err
	}
	*s = nil
	for seq := int64(0); len(packed) > 0; {
		difference, size := binary.Varint(packed)
		if size <= 0 {
			return errors.New("a list of messages is malformed")
		}
		seq, packed = seq+difference, packed[size:]
		*s = append(*s, seq)
	}
	return nil
}

// Select returns the open letters that match f. If [dlq.Filter.Limit] is positive,
// it selects only that many, the oldest. It ignores the state and the paging of f.
// It writes nothing.
func (s Store) Select(ctx context.Context, db inboxstore.DB, f dlq.Filter) (Selection, error) {
	sel := Selection{Filter: normalized(f)}
	err := sel.check()
	if err == nil {
		options := pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}
		err = pgx.BeginTxFunc(ctx, db, options, func(tx pgx.Tx) error { return s.bound(ctx, tx, &sel) })
	}
	if err != nil {
		return Selection{}, fmt.Errorf("select dead letters: %w", err)
	}
	return sel, nil
}

// normalized selects open letters and clears the paging, so that equal selections have equal filters.
func normalized(f dlq.Filter) dlq.Filter {
	f.State, f.Before, f.After, f.OldestFirst, f.Group = dlq.Open, 0, 0, false, strings.ToLower(f.Group)
	return f
}

// bound fills in At, Count and LastID. The transaction must be REPEATABLE READ, so that all come from one
// snapshot.
func (s Store) bound(ctx context.Context, tx pgx.Tx, sel *Selection) (err error) {
	if sel.At, err = clock(ctx, tx); err != nil {
		return err
	}

	// With a limit, the ids of the oldest letters give both the count and the highest id. Without one, only the
	// newest id is read, and a second statement counts the letters.
	f, letters := sel.Filter, s.letters
	f.OldestFirst, f.Limit = f.Limit > 0, max(f.Limit, 1)
	ids, err := letters.IDs(ctx, tx, f)
	if err != nil || len(ids) == 0 {
		return err
	}
	sel.Count, sel.LastID = int64(len(ids)), ids[len(ids)-1]
	if !f.OldestFirst {
		sel.Count, err = letters.Count(ctx, tx, f)
	}
	return err
}

// clock returns the database's time.
func clock(ctx context.Context, tx pgx.Tx) (time.Time, error) {
	var at pgtype.Timestamptz
	err := tx.QueryRow(ctx, `SELECT timestamptz_send(clock_timestamp())`).Scan(pgscan.Time(&at))
	return at.Time.UTC(), err
}

func (sel Selection) check() error {
	f := &sel.Filter
	for _, text := range []string{f.Consumer, string(f.Reason), f.Type, f.Owner, f.Group, sel.Retrying} {
		if !msgrow.Storable(text) {
			return fmt.Errorf("%w: filter %.64q is not text", ErrInvalid, text)
		}
	}
	if err := retrying.CheckSearch(sel.Search); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if f.Limit < 0 || sel.Count < 0 || sel.LastID < 0 {
		return fmt.Errorf("%w: limit %d, count %d and last id %d must not be negative", ErrInvalid, f.Limit, sel.Count, sel.LastID)
	}
	return nil
}

// Token returns the selection as text for a URL or a form. It is not signed:
// check the operator's rights when the token comes back.
func (sel Selection) Token() string {
	text, _ := json.Marshal(sel) // only a year above 9999 fails, and the empty token is invalid
	return base64.RawURLEncoding.EncodeToString(text)
}

// ParseSelection reverses [Selection.Token]. The error wraps [ErrInvalid].
func ParseSelection(token string) (Selection, error) {
	var sel Selection
	text, err := base64.RawURLEncoding.DecodeString(token[:min(len(token), maxToken)])
	if err != nil || json.Unmarshal(text, &sel) != nil || sel.At.IsZero() {
		return Selection{}, fmt.Errorf("read a selection: %w: its token is malformed", ErrInvalid)
	}
	if err := sel.check(); err != nil {
		return Selection{}, fmt.Errorf("read a selection: %w", err)
	}
	return sel, nil
}

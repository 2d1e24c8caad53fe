package dlqstore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// MaxOwnerBytes bounds the name of an owner.
const MaxOwnerBytes = 255

// ErrBadOwner is returned by [CheckOwner] and [Store.Assign] for an invalid
// name.
var ErrBadOwner = errors.New("invalid owner")

// CheckOwner returns an error wrapping [ErrBadOwner] for an invalid name. A
// valid name is UTF-8 of at most [MaxOwnerBytes], without control characters or
// surrounding white space. An empty name is valid: the letter has no owner.
func CheckOwner(name string) error {
	switch {
	case len(name) > MaxOwnerBytes:
		return fmt.Errorf("%w %.80q: %d bytes, at most %d are allowed", ErrBadOwner, name, len(name), MaxOwnerBytes)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return fmt.Errorf("%w %q: it must be text without control characters", ErrBadOwner, name)
	case strings.TrimSpace(name) != name:
		return fmt.Errorf("%w %q: it must not begin or end with white space", ErrBadOwner, name)
	}
	return nil
}

// Assigned holds the result of [Store.Assign] for each letter, in the order
// given.
type Assigned struct {
	// Changed lists the letters that were assigned.
	Changed []int64

	// Closed lists the resolved or discarded letters. They keep their owner.
	Closed []int64

	// Missing lists the ids that do not exist.
	Missing []int64
}

// Assign sets the owner of open or replaying letters. An empty owner removes
// the assignment. A letter keeps its owner when it is reopened.
//
// On error, the result covers the letters processed so far.
func (s Store) Assign(ctx context.Context, q dlq.Querier, owner string, ids ...int64) (Assigned, error) {
	var a Assigned
	if err := CheckOwner(owner); err != nil {
		return a, fmt.Errorf("assign dead letters: %w", err)
	}
	for _, id := range ids { // one row per statement avoids deadlocks
		var assigned, exists bool
		err := pgscan.Into(ctx, q, []any{&assigned, &exists}, s.sql("assign"), id, owner)
		switch {
		case err != nil:
			return a, fmt.Errorf("assign dead letter %d: %w", id, err)
		case assigned:
			a.Changed = append(a.Changed, id)
		case exists:
			a.Closed = append(a.Closed, id)
		default:
			a.Missing = append(a.Missing, id)
		}
	}
	return a, nil
}

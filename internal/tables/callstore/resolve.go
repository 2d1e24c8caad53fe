package callstore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/msgrow"
)

// Decision is an operator's decision on a call with an unknown outcome.
type Decision string

// The decisions.
const (
	// WasDone: the provider has performed the call. The message continues with
	// [Resolution.Result].
	WasDone Decision = "done"
	// NotDone: the provider has not performed the call and never will. The call is
	// made again under a new key.
	NotDone Decision = "not-done"
	// Retry: the provider recognises the key, or a second effect is acceptable.
	// The call is made again under the same key.
	Retry Decision = "retry"
)

// state returns the state that d leads to, or 0 if d is invalid.
func (d Decision) state() State {
	switch d {
	case WasDone:
		return Done
	case NotDone:
		return Failed
	case Retry:
		return Ready
	}
	return 0
}

// maxBy is the maximum length of [Resolution.By], in bytes.
const maxBy = 255

// Resolution is a decision with its details.
type Resolution struct {
	Decision Decision

	// Result is the result that the handler receives. It is optional, and allowed
	// only with [WasDone].
	Result []byte

	// By is the operator's name, which the ledger records. It may be empty.
	By string
}

func (r Resolution) check() error {
	switch {
	case r.Decision.state() == 0:
		return fmt.Errorf("unknown decision %q: use %s, %s or %s", r.Decision, WasDone, NotDone, Retry)
	case r.Result != nil && r.Decision != WasDone:
		return fmt.Errorf("a result is only for a call that was done, not for %q", r.Decision)
	case len(r.Result) > MaxResult:
		return fmt.Errorf("the result has %d bytes, at most %d are allowed", len(r.Result), MaxResult)
	case len(r.By) > maxBy || !utf8.ValidString(r.By) || strings.ContainsFunc(r.By, unicode.IsControl):
		return fmt.Errorf("operator name must be UTF-8 without control characters and at most %d bytes long", maxBy)
	}
	return nil
}

// Resolve applies r to calls that are [Unknown] or [Started], and returns the calls
// that it changed. It skips calls that another operator resolved first. It also skips
// calls that may be in progress, because their lease or deadline has not expired.
// A lease or deadline that was manually set never to expire does not prevent the change.
//
// With [WasDone], Resolve can also supply the result of a [Done] call that has none, because the
// ledger has not kept it or an operator left it out. It replaces a result only if
// [Record.IsReplaceable]. No decision contradicts the provider, so a call that is [Record.Unused] accepts
// only [WasDone]. It also accepts [NotDone] if it is [Record.DoneByOperator].
//
// Resolve does not resume the message: replay its dead letter afterwards. An
// error does not undo earlier changes.
//
// calls.Ledger.Do acts on a decision only after a synchronous standby has it. If a
// failover removes a decision before that, the call needs it again.
func (s Store) Resolve(ctx context.Context, q Querier, r Resolution, refs ...Ref) (changed []Ref, err error) {
	if err := r.check(); err != nil {
		return nil, fmt.Errorf("resolve calls: %w", err)
	}
	p, err := msgrow.Encode(ctx, s.codec, r.Result)
	if err != nil {
		return nil, fmt.Errorf("resolve calls: %w", err)
	}
	for _, ref := range refs { // one row per statement, to avoid deadlocks
		tag, err := q.Exec(ctx, s.sql("resolve"), ref.ConsumerID, ref.MessageID, ref.Step, int16(r.Decision.state()),
			p.Bytes, pgtype.Text{String: p.KeyID, Valid: p.Encoded}, r.By)
		if err == nil && tag.RowsAffected() == 0 && r.Result != nil {
			tag, err = s.replace(ctx, q, ref, p, r.By)
		}
		if err != nil {
			return changed, fmt.Errorf("resolve call %.64q of message %s: %w", ref.Step, ref.MessageID, err)
		}
		if tag.RowsAffected() == 1 {
			changed = append(changed, ref)
		}
	}
	return changed, nil
}

// replace gives a call the result p instead of one that an operator has entered.
func (s Store) replace(ctx context.Context, q Querier, ref Ref, p msgrow.Payload, by string) (none pgconn.CommandTag, err error) {
	call, err := s.WithCodec(nil).Load(ctx, q, ref)
	switch {
	case errors.Is(err, ErrNotFound):
		return none, nil
	case err != nil || !call.IsReplaceable():
		return none, err
	}
	return q.Exec(ctx, s.sql("replace"), ref.ConsumerID, ref.MessageID, ref.Step, p.Bytes, pgtype.Text{String: p.KeyID, Valid: p.Encoded}, by, call.LetterID)
}

package callstore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/msgrow"
)

// Decision is an operator's decision on a call.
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
	// NotFromProvider rejects the stored result: it came from a proxy, for example. The outcome
	// becomes unknown, and the result stays until another one is stored.
	NotFromProvider Decision = "not-from-provider"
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
	case NotFromProvider:
		return Unknown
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

	// Seen is the [Record.Version] that the operator has seen. If it is empty, the decision applies to any version.
	Seen string
}

// Action returns the question for [Judge].
func (r Resolution) Action() Action { return Action{Decision: r.Decision, WithResult: r.Result != nil} }

func (r Resolution) check() error {
	switch {
	case r.Decision.state() == 0:
		return fmt.Errorf("unknown decision %q: use %s, %s, %s or %s", r.Decision, WasDone, NotDone, Retry, NotFromProvider)
	case r.Result != nil && r.Decision != WasDone:
		return fmt.Errorf("a result is only for a call that was done, not for %q", r.Decision)
	case len(r.Result) > MaxResult:
		return fmt.Errorf("the result has %d bytes, at most %d are allowed", len(r.Result), MaxResult)
	case len(r.By) > maxBy || !utf8.ValidString(r.By) || strings.ContainsFunc(r.By, unicode.IsControl):
		return fmt.Errorf("operator name must be UTF-8 without control characters and at most %d bytes long", maxBy)
	}
	return nil
}

// rejectedError is the error of a call after [NotFromProvider].
const rejectedError = "an operator has declared that the stored response did not come from the provider"

// DB begins the transactions of [Store.Resolve]. Pass a *pgxpool.Pool, a *pgx.Conn or a pgx.Tx. Its
// transactions must be READ COMMITTED.
type DB interface {
	Begin(ctx context.Context) (pgx.Tx, error)
}

// Resolve applies r to those calls for which [Judge] allows it, and returns them. It also skips a call that
// does not exist, or is no longer as [Resolution.Seen] describes it.
//
// Resolve does not resume the message: replay its dead letter afterwards. An
// error does not undo earlier changes.
//
// calls.Ledger.Do acts on a decision only after a synchronous standby has it. If a
// failover removes a decision before that, the call needs it again.
func (s Store) Resolve(ctx context.Context, db DB, r Resolution, refs ...Ref) (changed []Ref, err error) {
	if err := r.check(); err != nil {
		return nil, fmt.Errorf("resolve calls: %w", err)
	}
	result, err := msgrow.Encode(ctx, s.codec, r.Result)
	if err != nil {
		return nil, fmt.Errorf("resolve calls: %w", err)
	}
	for _, ref := range refs { // one call per transaction, to avoid deadlocks
		var applied bool
		err := pgx.BeginFunc(ctx, db, func(tx pgx.Tx) (err error) {
			applied, err = s.resolve(ctx, tx, ref, r, result)
			return err
		})
		if err != nil && !errors.Is(err, ErrNotFound) {
			return changed, fmt.Errorf("resolve call %.64q of message %s: %w", ref.Step, ref.MessageID, err)
		}
		if applied {
			changed = append(changed, ref)
		}
	}
	return changed, nil
}

// resolve locks one call, asks the rules, and writes their answer.
func (s Store) resolve(ctx context.Context, tx pgx.Tx, ref Ref, r Resolution, result msgrow.Payload) (applied bool, err error) {
	call, err := s.lock(ctx, tx, ref)
	if err != nil {
		return false, err
	}
	verdict := Judge(call.Facts, r.Action())
	if verdict.Refusal != "" || r.Seen != "" && r.Seen != call.Version() {
		return false, nil
	}
	c := verdict.Change
	tag, err := tx.Exec(ctx, s.sql("resolve"), ref.ConsumerID, ref.MessageID, ref.Step, call.Epoch, int16(c.State),
		c.KeepsResult, result.Bytes, pgtype.Text{String: result.KeyID, Valid: result.Encoded},
		c.Entered, c.DoneByOperator, call.errorAfter(c), c.OnlyConfirms, r.By)
	if err != nil || tag.RowsAffected() == 0 {
		return false, err
	}
	if call.Facts.State == Done && call.Facts.Message == MessageWaiting {
		_, err = tx.Exec(ctx, s.sql("outdate_attempts"), ref.ConsumerID, ref.MessageID)
	}
	return err == nil, err
}

// errorAfter returns the call's error after a change. On a done call, an error means that its result was not kept.
func (r *Record) errorAfter(c Change) string {
	switch {
	case c.State == Unknown:
		return rejectedError
	case c.State == Done && !c.OnlyConfirms:
		return ""
	}
	return r.ownError
}

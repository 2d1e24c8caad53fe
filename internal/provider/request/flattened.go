package request

import (
	"context"
	"errors"
	"slices"
	"strings"
)

// The type of a request's error tells the ledger whether the request was sent, and the engine whether its
// message must wait. But many providers' clients format that error with %v, which flattens it to its
// text. So a [Log] records the errors of its requests, and finds the original by its text.
//
// This is the one place where Semel reads the text of an error. It looks only for an error that a breaker
// has returned for a request of the same attempt or call.

// maxRecorded limits the errors in a log. If a breaker or a rate limit rejects a request, a client may
// retry it in a loop.
const maxRecorded = 16

// RecordError records err in the logs of ctx, and returns it. err must not be nil.
func RecordError(ctx context.Context, err error) error {
	if m := MessageOf(ctx); m != nil {
		m.Log.recordError(err)
	}
	if c := CallOf(ctx); c != nil {
		c.Log.recordError(err)
	}
	return err
}

// recordError overwrites the newest error once the log is full, because clients report their first or
// their last error.
func (l *Log) recordError(err error) {
	l.lock()
	defer l.mu.Unlock()
	l.recorded = append(l.recorded[:min(len(l.recorded), maxRecorded-1)], err)
}

// Restore returns an error with the text of err, which also wraps the newest recorded error that this
// text quotes. It returns err if there is none, or if isFinal holds for either of them. A final error of
// user code must keep its meaning, and a matching text is too weak a reason to make an error final.
func (m *Message) Restore(err error, isFinal func(error) bool) error {
	return m.Log.restore(err, strings.Contains, isFinal)
}

// Restore is [Message.Restore] for a call, whose error must end with the quote. Any further text may describe
// a later failure, and the restored error could make the ledger repeat that work.
func (c *Call) Restore(err error, isFinal func(error) bool) error {
	return c.Log.restore(err, strings.HasSuffix, isFinal)
}

func (l *Log) restore(err error, quotes func(text, quote string) bool, isFinal func(error) bool) error {
	if quoted := l.quotedIn(err, quotes); quoted != nil && !isFinal(err) && !isFinal(quoted) {
		return &restoredError{flattened: err, quoted: quoted}
	}
	return err
}

// quotedIn returns the newest recorded error that err quotes, unless err still wraps it.
func (l *Log) quotedIn(err error, quotes func(text, quote string) bool) error {
	if err == nil {
		return nil
	}
	l.lock()
	recorded := slices.Clone(l.recorded) // their methods may be user code, which must not run under the lock
	l.mu.Unlock()
	for _, candidate := range slices.Backward(recorded) {
		if errors.Is(err, candidate) {
			return nil
		}
		if text := candidate.Error(); text != "" && quotes(err.Error(), text) {
			return candidate
		}
	}
	return nil
}

// restoredError has the text of the flattened error, and the meaning of both.
type restoredError struct{ flattened, quoted error }

func (e *restoredError) Error() string   { return e.flattened.Error() }
func (e *restoredError) Unwrap() []error { return []error{e.flattened, e.quoted} }

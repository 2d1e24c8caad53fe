package calls

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
)

// A try, one invocation of [Ledger.Do], can end without a request of its own, for example
// because the idempotency key has expired or a breaker is open. Its error then says only why nothing
// was sent. An operator also needs the error of the last request. So the ledger records both in one
// text, with lastErrorLabel between them. A later try reads the request's error back from that text.
const (
	lastErrorLabel = "; last error of the call: "

	// noLastError stands for the error of an attempt that never recorded its outcome. The rarer causes are
	// a panic, a frozen process and an outage of the database.
	noLastError = "none was recorded, probably because the process died during the call"

	// maxPreface bounds the recorded text before the label, so that lists and pages still show the last error.
	maxPreface = 300
)

// These errors say why the ledger does not repeat a call with an unknown outcome.
var (
	errNoKeys     = errors.New("a repeat is unsafe, because the provider has no idempotency keys, and WasItDone is not set")
	errKeyNotSent = errors.New("a repeat is unsafe, because no header had the idempotency key, and WasItDone is not set: send the key, or set KeyInBody if it is sent in another way")
	errKeyExpired = errors.New("a repeat is unsafe, because the provider may have forgotten the idempotency key, and WasItDone is not set")
)

func (t *try) whyNoRepeat() error {
	switch {
	case t.opts.KeyTTL < 0:
		return errNoKeys
	case !t.before.sentFirst.Valid:
		return errKeyNotSent
	}
	return errKeyExpired
}

// lastErrorIn returns the error of the last request from the recorded text, or "" if no request was made.
func (t *try) lastErrorIn(recorded string) string {
	_, last, found := strings.Cut(recorded, lastErrorLabel)
	switch {
	case found:
		return last
	case t.fresh || t.before.neverSent(): // this try has inserted the call's row, or no earlier try has sent the call
		return ""
	}
	return cmp.Or(recorded, noLastError)
}

// withLastError appends the last request's error to o.reason, which the ledger records, and to o.err, which
// the caller gets. It adds only the text. The marks of that old error, such as handler.Permanent, must not
// decide again what happens to the message.
func (o outcome) withLastError(last string) outcome {
	if last == "" || o.err == nil {
		return o
	}
	o.reason = fmt.Errorf("%.*s%s%s", maxPreface, cmp.Or(o.reason, o.err).Error(), lastErrorLabel, last)
	o.err = fmt.Errorf("%w%s%s", o.err, lastErrorLabel, last)
	return o
}

package provider

import "errors"

// ErrNotFound is wrapped by the error of [Get] if the provider responds with 404. A 404 with an HTML page
// does not count, because it usually comes from a proxy or a wrong URL. Return ErrNotFound from
// [Read.Fetch] if an SDK reports that the resource does not exist.
var ErrNotFound = errors.New("the provider does not have the resource")

// bodyError is the error for a successful response whose body is no result. It has no marks. If it were
// permanent, the ledger would take it for a refusal, and a replay would make the call again under a new key.
type bodyError struct {
	text string
	body []byte
}

func (e *bodyError) Error() string { return e.text }

// ResponseBody lets the ledger keep the beginning of the body for an operator.
func (e *bodyError) ResponseBody() []byte { return e.body }

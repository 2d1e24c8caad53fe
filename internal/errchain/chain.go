// Package errchain turns an error into the texts that Semel stores, and limits their size.
package errchain

import (
	"fmt"

	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/redact"
)

const (
	// MaxErrorBytes is the longest error text that is kept.
	MaxErrorBytes = 8 << 10

	// MaxErrors is how many errors of a chain are kept.
	MaxErrors = 16

	// maxUnwraps bounds the walk through a cyclic chain.
	maxUnwraps = 64
)

// Texts returns the texts of err and the errors it wraps, outermost first, and joined
// errors in order. They become dlq.Letter.Errors.
//
// It omits a text that repeats the previous one, as with handler.Permanent. It
// returns at most [MaxErrors] texts of at most [MaxErrorBytes], truncated at
// character boundaries. Of a URL, it keeps only scheme and host.
func Texts(err error) []string {
	var texts []string
	unwraps := 0
	var walk func(error)
	walk = func(err error) {
		unwraps++

		// The walk collects one text more than MaxErrors, so that Bound notices the excess and marks it.
		if err == nil || unwraps > maxUnwraps || len(texts) > MaxErrors {
			return
		}
		if text := errorText(err); len(texts) == 0 || texts[len(texts)-1] != text {
			texts = append(texts, text)
		}
		defer func() { _ = recover() }() // a panicking Unwrap ends the chain
		switch e := err.(type) {         //nolint:errorlint // walks the chain one link at a time
		case interface{ Unwrap() error }:
			walk(e.Unwrap())
		case interface{ Unwrap() []error }:
			for _, joined := range e.Unwrap() {
				walk(joined)
			}
		}
	}
	walk(err)
	texts, _ = Bound(texts)
	return texts
}

// errorText returns the text of err, and recovers from a panic. A user's error
// type must not crash the process.
func errorText(err error) (text string) {
	defer func() {
		if recover() != nil {
			text = fmt.Sprintf("the text of an error of type %T cannot be read: it panics", err)
		}
	}()
	return redact.Text(err)
}

// Bound truncates a chain to [MaxErrors] and [MaxErrorBytes], and reports whether it was truncated.
func Bound(texts []string) (kept []string, cut bool) {
	if len(texts) > MaxErrors {
		// The third index makes append copy, so the caller's slice stays unchanged.
		texts, cut = append(texts[:MaxErrors-1:MaxErrors-1], "... and more"), true
	}
	for _, text := range texts {
		cut = cut || len(text) > MaxErrorBytes
		kept = append(kept, display.Shorten(text, MaxErrorBytes))
	}
	return kept, cut
}

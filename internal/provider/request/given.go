package request

import (
	"context"
	"strings"
	"sync"
)

// The type of a request's error tells the inbox that the message must wait for a breaker or a rate limit.
// A client that formats the error with %v loses that type. So each attempt remembers the errors that its
// requests were given, and the inbox finds the original by its text. They are kept in the [Message], which is
// the context of the message.

// maxGiven bounds the errors that an attempt remembers. If a breaker or a rate limit holds a request back, a
// client may repeat that request in a loop.
const maxGiven = 16

// givenErrors holds the errors that the requests of one attempt have got. It is safe for concurrent use.
type givenErrors struct {
	mu   sync.Mutex // guards errs
	errs []error
}

// Give returns err, and remembers it for [Message.QuotedIn] if ctx has a [Message]. Beyond maxGiven
// errors it replaces the newest, because clients report their first or their last error.
func Give(ctx context.Context, err error) error {
	if s := MessageOf(ctx); s != nil && err != nil {
		g := &s.given
		g.mu.Lock()
		defer g.mu.Unlock()
		g.errs = append(g.errs[:min(len(g.errs), maxGiven-1)], err)
	}
	return err
}

// QuotedIn returns the newest error of the attempt's requests whose own text occurs in text, or nil.
func (s *Message) QuotedIn(text string) (quoted error) {
	s.given.mu.Lock()
	defer s.given.mu.Unlock()
	for _, err := range s.given.errs {
		if strings.Contains(text, err.Error()) {
			quoted = err
		}
	}
	return quoted
}

func (g *givenErrors) reset() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.errs = nil
}

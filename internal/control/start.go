package control

import (
	"context"
	"sync"
)

// Start links a source to the service that starts it. It travels in the context of the source's Run.
type Start struct {
	Consumer string

	// Places maps each claimed place to its consumer. All sources of the service share it.
	Places *sync.Map

	// Checked is called by [EndStartCheck]. It may be nil.
	Checked func()
}

type startKey struct{}

// WithStart returns the context for the Run of a service's source.
func WithStart(ctx context.Context, s Start) context.Context {
	return context.WithValue(ctx, startKey{}, s)
}

// EndStartCheck tells the service that a source has passed its start check, or has postponed it for an outage.
func EndStartCheck(ctx context.Context) {
	if s, _ := ctx.Value(startKey{}).(Start); s.Checked != nil {
		s.Checked()
	}
}

// ClaimPlace notes that a source reads the [Place] with the given id. It returns the name of another
// consumer of the service that has claimed it before, or "".
func ClaimPlace(ctx context.Context, id string) (other string) {
	if s, ok := ctx.Value(startKey{}).(Start); ok {
		if first, _ := s.Places.LoadOrStore(id, s.Consumer); first != s.Consumer {
			other, _ = first.(string)
		}
	}
	return other
}

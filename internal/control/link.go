package control

import (
	"context"
	"sync"

	"github.com/semel-go/semel/handler"
)

// link connects a source to the parts around it. It travels in the context of the source's Run, so it passes
// the wrappers that users write. The service, the inbox and the source each add their field.
type link struct {
	start    Start
	consumer Consumer
	group    string
}

type linkKey struct{}

// linkOf returns a copy of the link in ctx, or the zero link.
func linkOf(ctx context.Context) link {
	l, _ := ctx.Value(linkKey{}).(link)
	return l
}

// Consumer lets a source ask and inform the inbox that runs it.
// The functions of the same names below describe its methods.
//
// The value behind a Consumer also implements the optional interfaces of the inbox's sink, to which a source
// delivers its messages. [SinkAs] finds them by a type assertion.
type Consumer interface {
	AlarmUnordered(subject string, cause error) (end func())
	CheckWrapper(ctx context.Context, src handler.Source) error
}

// WithConsumer returns the context for the Run of a source that delivers to c.
func WithConsumer(ctx context.Context, c Consumer) context.Context {
	l := linkOf(ctx)
	l.consumer = c
	return context.WithValue(ctx, linkKey{}, l)
}

// AlarmUnordered tells operators that a source does not keep the order that its settings promise,
// until the caller calls end. The subject names the place, such as "queue orders", and the cause
// gives evidence and remedy. It does not log, and does nothing under the ordering BestEffort.
func AlarmUnordered(ctx context.Context, subject string, cause error) (end func()) {
	if c := linkOf(ctx).consumer; c != nil {
		return c.AlarmUnordered(subject, cause)
	}
	return func() {}
}

// CheckWrapper logs a warning if a user's wrapper around src hides optional interfaces of src from the
// inbox, such as handler.Pauser. It returns a [Refusal] if the inbox has therefore chosen a wrong ordering.
// A source calls it when it starts.
func CheckWrapper(ctx context.Context, src handler.Source) error {
	if c := linkOf(ctx).consumer; c != nil {
		return c.CheckWrapper(ctx, src)
	}
	return nil
}

// SinkAs returns sink as the optional interface T. If a user's wrapper hides T, it returns the
// [Consumer] as T. A source must not deliver to the result, which would bypass that wrapper.
func SinkAs[T any](ctx context.Context, sink handler.Sink) (T, bool) {
	if own, ok := sink.(T); ok {
		return own, true
	}
	wrapped, ok := linkOf(ctx).consumer.(T)
	return wrapped, ok
}

// Start links a source to the service that starts it.
type Start struct {
	Consumer string

	// Places maps each claimed place to its consumer. All sources of the service share it.
	Places *sync.Map

	// Checked is called by [EndStartCheck]. It may be nil.
	Checked func()
}

// WithStart returns the context for the Run of a service's source.
func WithStart(ctx context.Context, s Start) context.Context {
	l := linkOf(ctx)
	l.start = s
	return context.WithValue(ctx, linkKey{}, l)
}

// EndStartCheck tells the service that a source has passed its start check, or has postponed it for an outage.
func EndStartCheck(ctx context.Context) {
	if s := linkOf(ctx).start; s.Checked != nil {
		s.Checked()
	}
}

// ClaimPlace notes that a source reads the [Place] with the given id. It returns the name of another
// consumer of the service that has claimed it before, or "".
func ClaimPlace(ctx context.Context, id string) (other string) {
	if s := linkOf(ctx).start; s.Places != nil {
		if first, _ := s.Places.LoadOrStore(id, s.Consumer); first != s.Consumer {
			other, _ = first.(string)
		}
	}
	return other
}

// WithGroup names the Kafka group of the messages that are delivered or traced with the
// returned context. An empty name hides the group of ctx.
func WithGroup(ctx context.Context, group string) context.Context {
	l := linkOf(ctx)
	if l.group == group { // saves the allocations for each traced message of another source
		return ctx
	}
	l.group = group
	return context.WithValue(ctx, linkKey{}, l)
}

// Group returns the name that [WithGroup] has set, or "".
func Group(ctx context.Context) string { return linkOf(ctx).group }

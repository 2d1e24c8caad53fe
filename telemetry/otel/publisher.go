package otel

import (
	"context"
	"errors"
	"io"
	"math"
	"slices"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	semconv "go.opentelemetry.io/otel/semconv/v1.45.0"
	"go.opentelemetry.io/otel/trace"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
)

var errNoAnswer = errors.New("the publisher returned no result for this message")

// Publisher wraps the publisher of a relay. Each attempt for an event gets a send span, and
// counts in the messaging.client metrics. The result keeps the order, the limit, the
// timeout and the Close of next. It is safe for concurrent use. If next is nil, or already a
// result of this method, it is returned unchanged.
func (t *Telemetry) Publisher(next handler.Publisher) handler.Publisher {
	if wrapped, ok := next.(*publisher); next == nil || ok && wrapped.t == t {
		return next
	}
	return &publisher{t: t, next: next}
}

type publisher struct {
	t    *Telemetry
	next handler.Publisher
}

// sending is one message in a call of Publish.
type sending struct {
	span  trace.Span
	attrs []attribute.KeyValue
}

func (p *publisher) Publish(ctx context.Context, msgs []*handler.Message) []error {
	msgs = slices.Clone(msgs)
	sendings := make([]sending, len(msgs))
	for i, msg := range msgs {
		if msg != nil { // next refuses nil
			msgs[i], sendings[i] = p.start(ctx, msg)
		}
	}
	began := time.Now()
	errs := p.next.Publish(ctx, msgs)
	took := time.Since(began).Seconds()

	// All messages share the duration of the call. So it is recorded only once for each destination and result.
	timed := make(map[attribute.Distinct]bool)
	for i, s := range sendings {
		if s.span == nil {
			continue
		}
		err := errNoAnswer
		if i < len(errs) {
			err = errs[i]
		}
		failure := errorType(err)
		set, inSpan := attribute.NewSet(withFailure(s.attrs, failure)...), trace.ContextWithSpan(ctx, s.span)
		p.t.instruments.sent.Add(inSpan, 1, metric.WithAttributeSet(set))
		if !timed[set.Equivalent()] {
			timed[set.Equivalent()] = true
			p.t.instruments.sending.Record(inSpan, took, metric.WithAttributeSet(set))
		}
		endSpan(s.span, failure)
	}
	return errs
}

// start starts the send span of msg, and returns the message to publish. If msg already has a trace context
// for its consumers, it stays unchanged, and the span has the kind Client. Otherwise the span has the kind
// Producer, and start returns a copy of msg that carries this span.
func (p *publisher) start(ctx context.Context, msg *handler.Message) (*handler.Message, sending) {
	given, added := splitTraces(msg.Headers)
	created, kind := extract(given), trace.SpanKindClient
	if !created.IsValid() {
		// The message has no trace context from its producer. It may have one that an inbox has added for
		// Semel's own use, which can be the span's parent. But publishers leave such added headers out, so the
		// message still needs this span's context.
		created, kind = extract(added), trace.SpanKindProducer
	}
	name, attrs := p.t.operation(semconv.MessagingOperationTypeSend, p.t.system, outbox.AggregateType(msg))
	ctx, span := p.t.tracer.Start(trace.ContextWithSpanContext(ctx, created), name,
		trace.WithSpanKind(kind), linksTo(created, trace.SpanContextFromContext(ctx)), trace.WithAttributes(attrs...), describe(msg))
	if kind == trace.SpanKindProducer {
		traced := *msg
		traced.Headers = withTrace(ctx, msg.Headers)
		msg = &traced
	}
	return msg, sending{span: span, attrs: attrs}
}

// KeepsOrder implements [handler.OrderedPublisher].
func (p *publisher) KeepsOrder() bool {
	ordered, ok := p.next.(handler.OrderedPublisher)
	return ok && ordered.KeepsOrder()
}

// AtOnce implements [handler.LimitedPublisher].
func (p *publisher) AtOnce() int {
	if limited, ok := p.next.(handler.LimitedPublisher); ok {
		return limited.AtOnce()
	}
	return math.MaxInt
}

// AttemptTimeout implements [handler.SlowPublisher]. With 0 the relay keeps its default.
func (p *publisher) AttemptTimeout() time.Duration {
	if slow, ok := p.next.(handler.SlowPublisher); ok {
		return slow.AttemptTimeout()
	}
	return 0
}

// SemelWrapped gives a relay access to the wrapped publisher. The relay records the destination of that
// publisher, and warns if other relays publish to a different one.
func (p *publisher) SemelWrapped() handler.Publisher { return p.next }

// Close lets a semel.Service close the wrapped publisher.
func (p *publisher) Close(ctx context.Context) error {
	switch next := p.next.(type) {
	case interface{ Close(context.Context) error }:
		return next.Close(ctx)
	case io.Closer:
		return next.Close()
	}
	return nil
}

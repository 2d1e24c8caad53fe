package handler

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/provider/twopass"
)

// ErrUnknownType is returned by [Mux] for a message whose type has no route.
// It is always [Permanent]: redelivery cannot add a route.
var ErrUnknownType = errors.New("unknown message type")

// Mux returns a handler that routes a message by its type. A message whose
// type has no route goes to fallback; if that is nil it fails with
// [ErrUnknownType]. The map is copied.
//
// For your own messages, pass a nil fallback, and route the unwanted types to [Skip]. If you roll back to a
// release that lacks the route of a new type, its messages then wait or become dead letters, whereas a
// skipped message never runs again. The inbox logs each type that the fallback Skip drops, once and up to
// 200 types.
//
// All processes of a consumer handle each other's stored messages, so use different consumer names
// for deployments that have different routes. In an inbox, a fallback of Skip does not drop a
// stored or replayed message that has already reached its own route in any process. Instead, the
// attempt fails with ErrUnknownType, as it would with a nil fallback. This protection does not
// cover a message that has never run, or whose only run ended in a crash. To drop the pending
// retries of a type that you remove, route that type to Skip.
//
// If a route leads to another Mux, the innermost one that the message reaches decides whether it has a route.
// So a message counts as routed if it fails between the two. Put middleware that can fail before the outer
// Mux, or else name the inner one's unwanted types.
//
// A message without a type takes the route "", if there is one. If the fallback skips all messages, the
// inbox reports that to its operators. A type whose own route is [Skip] is never reported.
//
// A fallback of [Skip] never drops a timer, because a timer is set specifically for this consumer.
// It also does not drop a message without a type, except a tombstone, because the sender might have
// put the type somewhere else. Both fail with ErrUnknownType instead. Any other fallback does
// receive these messages, and the inbox reports each message without a type that the fallback
// skips.
//
// Spring Kafka may write the type in JSON quotes. If the message has the spring_json_header_types
// header, a route matches with or without them.
//
// It panics if a route is nil.
func Mux(routes map[string]Func, fallback Func) Func {
	routes = maps.Clone(routes)
	for kind, h := range routes {
		if h == nil {
			panic(fmt.Sprintf("handler: Mux route %q is nil", kind))
		}
		if isSkip(h) {
			routes[kind] = skipOnPurpose
		}
	}
	skipsOthers := isSkip(fallback)
	switch {
	case fallback == nil:
		fallback = refuseUnknown
	case skipsOthers:
		fallback = skipUnwanted
	}
	return func(ctx context.Context, tx pgx.Tx, msg *Message) error {
		if h, ok := routeOf(routes, msg); ok {
			twopass.NoteRouting(ctx, twopass.Routing{ToRoute: true})
			defer twopass.NoteRouteEnd(ctx)
			return h(ctx, tx, msg)
		}
		twopass.NoteRouting(ctx, twopass.Routing{ToFallback: true, ToFallbackSkip: skipsOthers, Type: msg.Type})
		return fallback(ctx, tx, msg)
	}
}

func isSkip(h Func) bool { return reflect.ValueOf(h).Pointer() == reflect.ValueOf(Skip).Pointer() }

func refuseUnknown(_ context.Context, _ pgx.Tx, msg *Message) error {
	advice := "add a route, and replay any dead letter; to drop this type, let that route be handler.Skip"
	switch {
	case msg.Origin.Transport == producers.Timer:
		advice = "add a route for this timer; to drop it, let that route be handler.Skip"
	case msg.Type == "" && msg.Payload == nil:
		advice = "it is a tombstone: put the middleware handler.Tombstones before the Mux"
	case msg.Type == "":
		advice = `set the type in the producer, or in a middleware before the Mux; to drop such messages, route "" to handler.Skip`
	}
	return Permanent(fmt.Errorf("route message of type %.255q: %w: %s", msg.Type, ErrUnknownType, advice))
}

// skipUnwanted replaces the fallback [Skip], which is meant for the messages of other consumers.
func skipUnwanted(ctx context.Context, tx pgx.Tx, msg *Message) error {
	isTombstone := msg.Payload == nil
	if msg.Origin.Transport == producers.Timer || msg.Type == "" && !isTombstone {
		return refuseUnknown(ctx, tx, msg)
	}
	return Skip(ctx, tx, msg)
}

// skipOnPurpose replaces a route to [Skip], so that its messages raise no alarm.
func skipOnPurpose(ctx context.Context, tx pgx.Tx, msg *Message) error {
	twopass.NoteRouting(ctx, twopass.Routing{ToRoute: true, ToSkip: true})
	return Skip(ctx, tx, msg)
}

func routeOf(routes map[string]Func, msg *Message) (h Func, ok bool) {
	kind := msg.Type
	if _, fromSpring := msg.Headers.First(producers.SpringMarker); fromSpring {
		kind = producers.UnquoteSpring(kind)
		if h, ok := routes[`"`+kind+`"`]; ok { // a program may have adapted its routes to the quotes
			return h, true
		}
	}
	h, ok = routes[kind]
	return h, ok
}

// Skip is a handler that does nothing: the message ends as [Skipped]. Use it as
// a route or fallback of a [Mux] for types that the consumer ignores.
func Skip(ctx context.Context, _ pgx.Tx, _ *Message) error {
	if cause := CauseFrom(ctx); cause != nil {
		cause.End(Skipped)
	}
	return nil
}

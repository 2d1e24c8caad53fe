package twopass

import "context"

// Routing is the choice that a handler.Mux has made for a message. With it, the inbox's engine
// distinguishes an intended skip from a message whose type is missing or unknown.
type Routing struct {
	// ToRoute is set if the type has a route of its own, and ToSkip if that route is handler.Skip.
	ToRoute, ToSkip bool

	// ToFallback is set if the Mux has no route for Type, and ToFallbackSkip if that fallback is handler.Skip.
	ToFallback, ToFallbackSkip bool

	// Type is the message's type as the Mux saw it, which differs from the type as received if a middleware
	// has changed it. It is set only with ToFallback.
	Type string
}

// NoteRouting records the choice of a Mux in the [Pass] of ctx, which is the current run of the handler.
// It replaces the choice of an outer Mux. Outside an inbox it does nothing.
func NoteRouting(ctx context.Context, r Routing) {
	if p := Running(ctx); p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.routing = r
	}
}

// NoteRouteEnd records that a route of a Mux has returned. A handler may pass its message to several of
// them in turn, and the fallback of a later one must not hide that an earlier one had the route.
func NoteRouteEnd(ctx context.Context) {
	if p := Running(ctx); p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.routeEnded = p.routeEnded || p.routing.ToRoute
	}
}

// Routing returns the last choice that [NoteRouting] has recorded.
func (p *Pass) Routing() Routing {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.routing
}

// ReachedRoute reports whether the message has reached a route of its own. A route that has only led to
// the fallback of an inner Mux does not count.
func (p *Pass) ReachedRoute() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.routing.ToRoute || p.routeEnded
}

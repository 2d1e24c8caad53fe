package twopass

import "context"

// Routing is the route that a handler.Mux has chosen for a message that it may skip. With it, the inbox's
// engine distinguishes an intended skip from a message whose type is missing or unknown.
type Routing struct {
	// ToSkip is set if the type's own route is handler.Skip.
	ToSkip bool

	// ToFallback is set if the Mux has no route for Type. Type is the message's type as the Mux saw it, which
	// differs from the type as received if a middleware has changed it.
	ToFallback bool
	Type       string
}

// NoteRouting records the choice of a Mux in the [Pass] of ctx, which is the current run of the handler.
// Outside an inbox it does nothing.
func NoteRouting(ctx context.Context, r Routing) {
	if p := Running(ctx); p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.routing = r
	}
}

// Routing returns the last choice that [NoteRouting] has recorded.
func (p *Pass) Routing() Routing {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.routing
}

package twopass

import "context"

// NoteEmptyQueue records that a handler.Queued has no statement for its message. The engine
// would otherwise take it for a handler that ignores its transaction. Outside an inbox it does nothing.
func NoteEmptyQueue(ctx context.Context) {
	if p := Running(ctx); p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.queuedNothing = true
	}
}

// QueuedNothing reports whether [NoteEmptyQueue] was called in this pass.
func (p *Pass) QueuedNothing() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.queuedNothing
}

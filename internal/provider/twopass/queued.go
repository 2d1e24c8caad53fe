package twopass

import "context"

// NoteEmptyQueue records that a handler made by handler.Queued has queued no statement for its message.
// The inbox's engine would otherwise mistake it for a handler that ignores its transaction. Outside an
// inbox, NoteEmptyQueue does nothing.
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

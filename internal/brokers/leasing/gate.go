package leasing

import (
	"context"
	"sync"
)

// Gate is the pause of a source. The zero value is not paused. It is safe for concurrent use.
type Gate struct {
	// mu guards resumed, which is nil unless the gate is paused. Resume closes it.
	mu      sync.Mutex
	resumed chan struct{}
}

// Pause makes [Gate.Await] wait.
func (g *Gate) Pause() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.resumed == nil {
		g.resumed = make(chan struct{})
	}
}

// Resume ends a pause.
func (g *Gate) Resume() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.resumed != nil {
		close(g.resumed)
		g.resumed = nil
	}
}

// IsPaused reports whether the gate is paused.
func (g *Gate) IsPaused() bool { return g.pause() != nil }

// Await waits while the gate is paused. It returns false if ctx has ended.
func (g *Gate) Await(ctx context.Context) bool {
	for ctx.Err() == nil {
		resumed := g.pause()
		if resumed == nil {
			return true
		}
		select {
		case <-resumed:
		case <-ctx.Done():
		}
	}
	return false
}

// pause returns nil, or a channel that is closed when the current pause ends.
func (g *Gate) pause() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.resumed
}

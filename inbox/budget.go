package inbox

import (
	"context"
	"sync"
)

// budget bounds the messages and payload bytes that one run holds. One message always
// fits, however large. Messages enter in order, so small ones cannot starve a large one.
type budget struct {
	maxMessages, maxBytes int

	turn chan struct{} // capacity 1, held by the first waiter

	mu       sync.Mutex // guards the fields below
	messages int
	bytes    int
	room     chan struct{} // closed by give; nil while no caller waits
}

func newBudget(maxMessages, maxBytes int) *budget {
	return &budget{maxMessages: maxMessages, maxBytes: maxBytes, turn: make(chan struct{}, 1)}
}

// take waits until there is room for a message of size bytes.
func (b *budget) take(ctx context.Context, stopping <-chan struct{}, size int) error {
	select {
	case b.turn <- struct{}{}:
		defer func() { <-b.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-stopping:
		return ErrDraining
	}
	for {
		room, ok := b.try(size)
		if ok {
			return nil
		}
		select {
		case <-room:
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-stopping:
			return ErrDraining
		}
	}
}

func (b *budget) try(size int) (room <-chan struct{}, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.messages == 0 || (b.messages < b.maxMessages && b.bytes+size <= b.maxBytes) {
		b.messages++
		b.bytes += size
		return nil, true
	}
	if b.room == nil {
		b.room = make(chan struct{})
	}
	return b.room, false
}

func (b *budget) give(size int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.messages--
	b.bytes -= size
	if b.room != nil {
		close(b.room)
		b.room = nil
	}
}

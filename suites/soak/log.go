package main

import (
	"context"
	"io"
	"log/slog"
	"maps"
	"sync"
)

// countingHandler is the consumer's log handler. A long run repeats messages
// thousands of times, so it writes each once and counts the occurrences.
type countingHandler struct {
	slog.Handler
	*seen
}

type seen struct {
	mu    sync.Mutex // guards times
	times map[string]int
}

func newCountingHandler(w io.Writer) countingHandler {
	return countingHandler{slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelInfo}), &seen{times: map[string]int{}}}
}

// Handle implements [slog.Handler].
func (l countingHandler) Handle(ctx context.Context, r slog.Record) error {
	l.mu.Lock()
	l.times[r.Message]++
	again := l.times[r.Message] > 1
	l.mu.Unlock()
	if again {
		return nil
	}
	return l.Handler.Handle(ctx, r)
}

// WithAttrs implements [slog.Handler].
func (l countingHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return countingHandler{l.Handler.WithAttrs(attrs), l.seen}
}

// WithGroup implements [slog.Handler].
func (l countingHandler) WithGroup(name string) slog.Handler {
	return countingHandler{l.Handler.WithGroup(name), l.seen}
}

func (l countingHandler) counts() map[string]int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.times)
}

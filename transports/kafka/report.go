package kafka

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// repeatAfter is the interval at which a persistent problem is logged.
const repeatAfter = 30 * time.Second

// report logs problems: each at once, and again every repeatAfter for as long
// as it lasts.
type report struct {
	logger *slog.Logger
	health *health // keeps the last error for [Source.Stats]

	// mu guards logged, which holds the time at which each problem was last logged.
	mu     sync.Mutex
	logged map[string]time.Time
}

func newReport(logger *slog.Logger, group string, h *health) *report {
	return &report{logger: logger.With(slog.String("group", group)), health: h, logged: map[string]time.Time{}}
}

// warn logs an error from which the source recovers.
func (r *report) warn(msg string, err error) { r.log(slog.LevelWarn, msg, err) }

// problem logs an error that needs an operator, with advice in todo.
func (r *report) problem(msg string, err error, todo string, attrs ...slog.Attr) {
	r.log(slog.LevelError, msg, err, append(attrs, slog.String("todo", todo))...)
}

// partition logs an irreversible event in p, without a rate limit.
func (r *report) partition(p partition, msg string, attrs ...slog.Attr) {
	attrs = append(attrs, slog.String("topic", p.topic), slog.Int("partition", int(p.id)))
	r.logger.LogAttrs(context.Background(), slog.LevelError, msg, attrs...) //nolint:sloglint // callers pass constants
}

func (r *report) log(level slog.Level, msg string, err error, attrs ...slog.Attr) {
	r.health.failed(err)
	if r.due(msg + "\n" + err.Error()) {
		r.logger.LogAttrs(context.Background(), level, msg, append(attrs, slog.Any("error", err))...) //nolint:sloglint // callers pass constants
	}
}

// due reports whether problem should be logged, and records the time if so.
func (r *report) due(problem string) bool {
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if last, ok := r.logged[problem]; ok && now.Sub(last) < repeatAfter {
		return false
	}
	if len(r.logged) > 1000 { // bound the memory for texts that never repeat
		clear(r.logged)
	}
	r.logged[problem] = now
	return true
}

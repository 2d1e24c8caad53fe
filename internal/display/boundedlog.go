package display

import (
	"context"
	"log/slog"
	"strings"
)

// maxLoggedBytes is the longest value in a log line. It equals errchain.MaxErrorBytes, so the log has as much of an
// error as a dead letter.
const maxLoggedBytes = 8 << 10

// BoundedLogger returns a logger that cuts each attribute after 8 KiB, and passes its records on to l.
// The errors and panics of user code can have any size, and are logged at each attempt. A shorter value
// keeps its type, so that a log handler can still inspect an error.
func BoundedLogger(l *slog.Logger) *slog.Logger {
	if _, ok := l.Handler().(boundedHandler); ok {
		return l
	}
	return slog.New(boundedHandler{l.Handler()})
}

type boundedHandler struct{ slog.Handler }

func (h boundedHandler) Handle(ctx context.Context, r slog.Record) error {
	short := slog.NewRecord(r.Time, r.Level, r.Message, r.PC)
	for a := range r.Attrs {
		short.AddAttrs(bounded(a))
	}
	return h.Handler.Handle(ctx, short)
}

func (h boundedHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	for i := range attrs { // a handler owns this slice
		attrs[i] = bounded(attrs[i])
	}
	return boundedHandler{h.Handler.WithAttrs(attrs)}
}

func (h boundedHandler) WithGroup(name string) slog.Handler {
	return boundedHandler{h.Handler.WithGroup(name)}
}

func bounded(a slog.Attr) slog.Attr {
	if kind := a.Value.Kind(); kind != slog.KindString && kind != slog.KindAny {
		return a
	}
	text := a.Value.String() // this recovers from an Error method that panics
	if len(text) <= maxLoggedBytes {
		return a
	}
	return slog.String(a.Key, strings.ToValidUTF8(Shorten(text, maxLoggedBytes), ""))
}

package display_test

import (
	"errors"
	"io/fs"
	"log/slog"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/errchain"
)

// A value that a dead letter would keep whole reaches the user's handler as it is. A longer one is cut between two
// characters, also if it was added with With.
func TestBoundedLogger(t *testing.T) {
	t.Parallel()

	got := map[string]any{}
	note := func(_ []string, a slog.Attr) slog.Attr {
		got[a.Key] = a.Value.Any()
		return slog.Attr{}
	}
	log := display.BoundedLogger(slog.New(slog.NewTextHandler(&strings.Builder{}, &slog.HandlerOptions{ReplaceAttr: note})))
	fits, long := errors.New(strings.Repeat("x", errchain.MaxErrorBytes)), strings.Repeat("€", 2731)

	log.With(slog.String("with", long)).WithGroup("g").Error("failed",
		slog.Any("fits", fits), slog.Any("error", errors.New(long)), slog.Any("panics", (*fs.PathError)(nil)))

	require.Same(t, fits, got["fits"])
	require.Contains(t, got, "panics")
	for _, key := range []string{"with", "error"} {
		text := got[key].(string)
		require.LessOrEqual(t, len(text), errchain.MaxErrorBytes)
		require.True(t, utf8.ValidString(text))
		require.True(t, strings.HasSuffix(text, "€... (8193 bytes)"))
	}
}

package outbox_test

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
)

// A validator returns a huge error. The relay logs only its beginning.
func TestRelay_HugeErrorInTheLog(t *testing.T) {
	t.Parallel()

	b, log, cfg := setup(t), &testkit.Log{}, quick()
	b.write(t, order("1", 1))
	cfg.Logger = log.Logger(slog.LevelInfo)
	cfg.Validate = func(*handler.Message) error {
		return handler.Permanent(errors.New("invalid " + strings.Repeat("x", 1<<20)))
	}

	b.relay(t, &recorder{}, cfg)

	testkit.Await(t, "the error in the log", func() bool { return log.Has("invalid x") })
	require.Less(t, len(log.String()), 100<<10)
}

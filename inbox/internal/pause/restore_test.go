package pause_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testhook"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

const losePause = `UPDATE consumers SET paused_at = NULL, paused_by = NULL, pause_reason = NULL`

func storedPause(t *testing.T, b *inboxkit.Bundle) consumerpause.State {
	t.Helper()
	state, err := consumerpause.NewStore(b.Schema).Load(t.Context(), b.Pool, "shipping")
	require.NoError(t, err)
	state.ResumedAt = time.Time{}
	return state
}

// An operator paused a bad release, and restored the database to before the pause.
// The process took the missing pause for a resume, and the bad release ran again.
func TestPause_SurvivesARestore(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name, restore string
		lacksGrant    bool
	}{
		{name: "AfterAnEarlierResume", restore: losePause},
		{name: "BeforeAnyPause", restore: losePause + `, resumed_at = NULL`},
		{name: "BeforeTheFirstStart", restore: `DELETE FROM consumers`},
		{name: "WithoutTheGrant", restore: losePause, lacksGrant: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, log := inboxkit.SetupQuiet(t), &testkit.Log{}
			pool := b.AsApplication(t)
			if tt.lacksGrant {
				b.Exec(t, `REVOKE UPDATE (paused_at, resumed_at, paused_by, pause_reason) ON consumers FROM `+pool.Config().ConnConfig.User)
			}
			in := b.Pausable(t, pool, inboxkit.Effect, inbox.Config{Logger: log.Logger(slog.LevelInfo)})
			b.Pause(t)
			b.Resume(t)
			b.Pause(t)
			inboxkit.Works(t, in)
			inboxkit.AwaitPausedBy(t, in, "operator")
			before := storedPause(t, b)

			b.Exec(t, tt.restore)

			testkit.Await(t, "a reaction", func() bool { return log.Has("missing from the database") || log.Has("resumed by an operator") })
			_, err := in.Process(t.Context(), inboxkit.Message("evt_1"))
			require.ErrorIs(t, err, inbox.ErrOutage)
			if tt.lacksGrant {
				require.True(t, log.Has("this process stays paused, but a new one will not"))
			} else {
				testkit.Await(t, "the same pause", func() bool { return storedPause(t, b) == before })
			}

			_, err = inboxstore.New(b.Schema).Resume(t.Context(), b.Pool, "shipping", "ben")
			require.NoError(t, err)
			inboxkit.AwaitPausedBy(t, in)
		})
	}
}

// A deploy follows the restore before the process has read its pause again.
func TestPause_IsWrittenBackAtShutdown(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, name := range []string{"Run", "FlushActivity"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := inboxkit.SetupQuiet(t)
			b.Pausable(t, b.Pool, inboxkit.Effect, inbox.Config{})
			b.Pause(t)
			in := b.Pausable(t, b.Pool, inboxkit.Effect, inbox.Config{})
			testhook.Of(in).ReadPauseEvery(time.Hour)

			if name == "Run" {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				require.NoError(t, in.Run(ctx, actingSource(func() { b.Exec(t, losePause); cancel() })))
			} else {
				b.Exec(t, losePause)
				require.NoError(t, in.FlushActivity(t.Context()))
			}

			require.True(t, storedPause(t, b).Paused())
		})
	}
}

// actingSource calls its function, and delivers nothing.
type actingSource func()

func (f actingSource) Run(context.Context, handler.Sink) error {
	f()
	return nil
}

package health_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/scenes"
	"github.com/semel-go/semel/internal/testkit/services"
)

func endAsTypeSays(msg *handler.Message) error {
	switch msg.Type {
	case "panic":
		panic("no carrier")
	case "error":
		return errors.New("no carrier")
	}
	return nil
}

// A handler panicked on every message. For three minutes, the console said that it recovers without a person.
func TestRead_Panics(t *testing.T) {
	t.Parallel()

	const (
		timePasses = `
			UPDATE activity_alarms SET first_at = first_at - interval '10 s', began_at = began_at - interval '10 s', seen_at = seen_at - interval '10 s';
			UPDATE inbox_messages SET first_failed_at = first_failed_at - interval '10 s'`
		reportIsDue = `UPDATE activity_processes SET seen_at = (SELECT min(first_failed_at) FROM inbox_messages)`
	)
	tests := []struct {
		name  string
		types []string
		then  string
		want  health.Severity
	}{
		{name: "All", types: []string{"panic", "panic", "panic"}, then: `SELECT`, want: health.NeedsPerson},
		{name: "SinceADeploy", types: []string{"ok", "panic", "panic", "panic"}, then: timePasses, want: health.NeedsPerson},
		{name: "Few", types: []string{"panic", "panic", "error"}, then: timePasses, want: health.Recovering},
		{name: "OneSucceeds", types: []string{"panic", "panic", "panic", "ok"}, then: timePasses, want: health.Recovering},
		{name: "SuccessMayBeUnreported", types: []string{"panic", "panic", "panic"}, then: reportIsDue, want: health.Recovering},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := scenes.NewInbox(t, b.DB, inbox.Config{QuickAttempts: 1}, endAsTypeSays)
			for i, msg := range scenes.Orders(len(tt.types)) {
				msg.Type = tt.types[i]
				_, err := in.Process(t.Context(), msg)
				require.NoError(t, err)
				require.NoError(t, in.FlushActivity(t.Context()))
			}
			b.Exec(t, tt.then)

			concerns := health.Judge(read(t, b.DB))

			require.Len(t, concerns, 1)
			require.Equal(t, health.Failing, concerns[0].Kind)
			require.Equal(t, tt.want, concerns[0].Severity)
			require.Equal(t, "handler panicked: no carrier", concerns[0].Error)
		})
	}
}

// The panics are found by their stored text, so each way of storing a failure must keep that text.
func TestRead_PanicsOfARunningConsumer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, cfg := range map[string]inbox.Config{"Batches": {MaxBatch: 8}, "ViaInbox": {Ordering: inbox.ViaInbox}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			cfg.QuickAttempts, cfg.Retry = 1, inbox.Retry{Delay: time.Hour, MaxDelay: time.Hour}
			in := scenes.NewInbox(t, b.DB, cfg, func(*handler.Message) error { panic("no carrier") })
			scenes.Deliver(t, in, scenes.Orders(5)...)
			testkit.Await(t, "the failures", func() bool { return b.Count(t, `SELECT count(*) FROM inbox_messages WHERE attempts > 0`) == 5 })
			require.NoError(t, in.FlushActivity(t.Context()))

			require.Equal(t, []health.Kind{health.Failing}, needed(read(t, b.DB)))
		})
	}
}

package campaign

import (
	"context"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// countKills is a scenario that only counts the planned kills.
type countKills struct{ kills int }

func (c *countKills) reported(context.Context, *process, wire.Report) error { return nil }
func (c *countKills) killed(context.Context, *process) error                { c.kills++; return nil }
func (c *countKills) tick()                                                 {}
func (c *countKills) remaining() string                                     { return "one kill to go" }

func TestSupervisor(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name         string
		disturb      func(*process)
		stallTimeout time.Duration
		wantKills    int
		wantErr      string
	}{
		{name: "PlannedKill", disturb: func(p *process) { p.killAfter(0) }, stallTimeout: time.Minute, wantKills: 1},
		{name: "UnplannedKill", disturb: (*process).Kill, stallTimeout: time.Minute, wantErr: "exited unexpectedly: signal: killed"},
		{name: "CleanExit", disturb: func(p *process) { _ = p.CloseInput() }, stallTimeout: time.Minute, wantErr: "exited unexpectedly: exit status 0"},
		{name: "NoProgress", disturb: func(*process) {}, stallTimeout: time.Millisecond, wantErr: "kill a child: no progress (for 1ms; one kill to go)"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			scenario := &countKills{}
			s := &supervisor{scenario: scenario, role: "cat", binary: "cat", queue: stored{}, stallTimeout: tt.stallTimeout}
			var other *process

			err := s.run(t.Context(), 2, func(ctx context.Context) error {
				other = s.children[1]
				tt.disturb(s.children[0])
				err := s.await(ctx, "kill a child", func() (bool, error) { return scenario.kills > 0, nil })
				if err == nil {
					require.Len(t, s.children, 2, "the killed child is replaced")
				}
				return err
			})

			require.Equal(t, tt.wantKills, scenario.kills)
			require.Empty(t, s.children)
			if tt.wantErr == "" {
				require.NoError(t, err)
				require.True(t, other.KilledBy(syscall.SIGTERM))
			} else {
				require.ErrorContains(t, err, tt.wantErr)
				require.True(t, other.KilledBy(syscall.SIGKILL))
			}
		})
	}
}

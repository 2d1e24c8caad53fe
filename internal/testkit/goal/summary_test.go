package goal_test

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/goal"
)

func TestSummary(t *testing.T) {
	t.Parallel()

	behind := goal.AtLeast(1).Published(0.8)
	tests := []struct {
		name  string
		goal  goal.Goal
		value float64
		want  string
	}{
		{"AtGoal", behind, 1, "goal >= 1: met; floor >= 0.5: held"},
		{"AtFloor", behind, 0.5, "goal >= 1: missed; floor >= 0.5: held"},
		{"BelowFloor", behind, 0.49, "goal >= 1: missed; floor >= 0.5: BROKEN"},
		{"NotANumber", behind, math.NaN(), "goal >= 1: missed; floor >= 0.5: BROKEN"},
		{"Noisy", behind.Noisy(), 0.3, "goal >= 1: missed; floor >= 0.2: held"},
		{"WithoutFloor", behind.WithoutFloor(), 0.1, "goal >= 1: missed"},
		{"NewMiss", goal.AtMost(12).Published(10), 16, "goal <= 12: missed; floor <= 16: held"},
		{"HighCost", goal.AtMost(12).Published(10), 17, "goal <= 12: missed; floor <= 16: BROKEN"},
		{"FarAhead", goal.AtMost(300).Published(9), 300, "goal <= 300: met; floor <= 14.4: BROKEN"},
		{"NoFigure", goal.AtLeast(8), 6, "goal >= 8: missed; floor >= 5: held"},
		{"OnlyFigure", goal.None().Published(8), 4, "no goal; floor >= 5: BROKEN"},
		{"Neither", goal.None(), -1, "no goal"},
	}
	var s goal.Summary
	require.Contains(t, s.String(), "floors broken: none")

	for _, tt := range tests {
		require.Equal(t, tt.want, s.Judge(tt.name, tt.goal, tt.value), tt.name)
	}

	require.Equal(t, `# goals met: 1
# goals missed, as published: AtFloor, Noisy
# other goals missed: WithoutFloor, NewMiss, NoFigure
# floors broken: BelowFloor, NotANumber, HighCost, FarAhead, OnlyFigure`, s.String())
}

package clusters_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/suites/clusters"
)

func second(n int64) time.Time { return time.Unix(n, 0) }

// tablesWith has the changes 1 to 3 of one account, and 4 of another. Change n is written
// at second n. The effects follow from second 10 on, one each second.
func tablesWith(effects ...int64) clusters.Tables {
	tables := clusters.Tables{Changes: []clusters.Change{
		{ID: 1, Account: 0, Number: 1, Written: second(1)},
		{ID: 2, Account: 0, Number: 2, Written: second(2)},
		{ID: 3, Account: 0, Number: 3, Written: second(3)},
		{ID: 4, Account: 1, Number: 1, Written: second(4)},
	}}
	for i, change := range effects {
		tables.Effects = append(tables.Effects, clusters.Effect{Change: change, Applied: second(10 + int64(i))})
	}
	return tables
}

func TestTables_Count(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name    string
		effects []int64
		want    string
	}{
		{name: "AccountsInterleave", effects: []int64{1, 2, 4, 3}, want: "lost=0 doubled=0 reordered=0 ghosts=0"},
		{name: "Lost", effects: []int64{1, 3}, want: "lost=2 doubled=0 reordered=0 ghosts=0"},
		{name: "Doubled", effects: []int64{1, 2, 3, 4, 1}, want: "lost=0 doubled=1 reordered=0 ghosts=0"},
		{name: "Reordered", effects: []int64{3, 1, 2, 4}, want: "lost=0 doubled=0 reordered=2 ghosts=0"},
		{name: "Ghost", effects: []int64{1, 9, 2, 3, 4}, want: "lost=0 doubled=0 reordered=0 ghosts=1"},
		{name: "DoubledGhost", effects: []int64{1, 9, 9, 2, 3, 4}, want: "lost=0 doubled=1 reordered=0 ghosts=1"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Equal(t, tt.want, tablesWith(tt.effects...).Count().String())
		})
	}
}

func TestTables_Resume(t *testing.T) {
	t.Parallel()

	_, resumed := tablesWith(1, 2, 4, 9).Resume(second(2), 2)
	require.False(t, resumed, "the first account has only effects of earlier changes")

	took, resumed := tablesWith(1, 2, 4, 3).Resume(second(2), 2)
	require.True(t, resumed)
	require.Equal(t, 11*time.Second, took)
}

func TestTables_Continued(t *testing.T) {
	t.Parallel()

	took, continued := tablesWith(1, 2, 4, 3).Continued(second(2), 2)

	require.True(t, continued)
	require.Equal(t, 10*time.Second, took, "the effects of earlier changes count too")
}

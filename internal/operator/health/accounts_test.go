package health_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/operator/history"
)

func lineOf(name string, n int64) health.Line {
	return health.Line{Breaker: name, Messages: health.Count{N: n}, Since: ago(9)}
}

// Two accounts were down. One was named, and the other seemed to recover by itself.
func TestJudge_NamesEachAccountThatIsDown(t *testing.T) {
	t.Parallel()

	for cause, want := range map[string]string{"503": "[outage! held]", "401 Unauthorized": "[rejected! held]"} {
		c := &health.Consumer{Name: "billing", Running: true, Lines: health.Lines{List: []health.Line{lineOf("slow", 100)}}}
		for _, name := range []string{"a", "b", "c", "d", "e"} {
			c.Lines.List = append(c.Lines.List, lineOf(name, 2))
			c.Outages = append(c.Outages, history.Pause{Cause: history.PauseDependency, Dependency: name, BeganAt: ago(9), Error: cause})
		}
		state := &health.State{Consumers: []*health.Consumer{c}}

		require.Equal(t, want, fmt.Sprint(judged(t, state)))
		found := health.Judge(state)
		require.Contains(t, found[0].Summary(), `"a", "b", "c" and 2 more`)
		require.Equal(t, []int64{10, 100}, []int64{found[0].Count.N, found[1].Count.N})
		require.Equal(t, []string{"down", "limited"}, []string{state.Accounts()[4].State, state.Accounts()[5].State})
		state.OutagesCut = true
		require.Equal(t, "unknown", state.Accounts()[5].State)
	}
}

func TestState_CompareLines(t *testing.T) {
	t.Parallel()

	cut := health.Line{Breaker: "a", Messages: health.Count{N: 10, AtLeast: true}}
	for _, tt := range []struct {
		before health.Lines
		now    health.Line
		want   string
	}{
		{health.Lines{List: []health.Line{lineOf("a", 109)}}, lineOf("a", 671), "grew by 562 in 60 s"},
		{health.Lines{List: []health.Line{lineOf("a", 9)}}, lineOf("a", 2), "shrank by 7 in 60 s"},
		{health.Lines{List: []health.Line{lineOf("a", 9)}}, lineOf("a", 9), "unchanged for 60 s"},
		{health.Lines{}, lineOf("a", 9), "grew by 9 in 60 s"},
		{health.Lines{HasMore: true}, lineOf("a", 9), "unknown"},
		{health.Lines{List: []health.Line{cut}}, lineOf("a", 20), "unknown"},
		{health.Lines{List: []health.Line{lineOf("a", 20)}}, cut, "unknown"},
	} {
		state := &health.State{At: ago(0), Consumers: []*health.Consumer{{Lines: health.Lines{List: []health.Line{tt.now}}}}}

		state.CompareLines(&health.State{At: ago(1), Consumers: []*health.Consumer{{Lines: tt.before}}})

		require.Equal(t, tt.want, state.Accounts()[0].Growth.String())
	}
}

package health_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/operator/history"
)

func backlogOf(name string, n int64) health.AccountBacklog {
	return health.AccountBacklog{Breaker: name, Messages: health.Count{N: n}, Since: ago(9)}
}

// Two accounts were down. One was named, and the other seemed to recover by itself.
func TestJudge_NamesEachAccountThatIsDown(t *testing.T) {
	t.Parallel()

	for cause, want := range map[string]string{"503": "[outage! held]", "401 Unauthorized": "[rejected! held]"} {
		c := &health.Consumer{Name: "billing", Running: true, AccountBacklogs: health.AccountBacklogs{List: []health.AccountBacklog{backlogOf("slow", 100)}}}
		for _, name := range []string{"a", "b", "c", "d", "e"} {
			c.AccountBacklogs.List = append(c.AccountBacklogs.List, backlogOf(name, 2))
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

func TestState_CompareAccountBacklogs(t *testing.T) {
	t.Parallel()

	cut := health.AccountBacklog{Breaker: "a", Messages: health.Count{N: 10, AtLeast: true}}
	for _, tt := range []struct {
		before health.AccountBacklogs
		now    health.AccountBacklog
		want   string
	}{
		{health.AccountBacklogs{List: []health.AccountBacklog{backlogOf("a", 109)}}, backlogOf("a", 671), "grew by 562 in 60 s"},
		{health.AccountBacklogs{List: []health.AccountBacklog{backlogOf("a", 9)}}, backlogOf("a", 2), "shrank by 7 in 60 s"},
		{health.AccountBacklogs{List: []health.AccountBacklog{backlogOf("a", 9)}}, backlogOf("a", 9), "unchanged for 60 s"},
		{health.AccountBacklogs{}, backlogOf("a", 9), "grew by 9 in 60 s"},
		{health.AccountBacklogs{HasMore: true}, backlogOf("a", 9), "unknown"},
		{health.AccountBacklogs{List: []health.AccountBacklog{cut}}, backlogOf("a", 20), "unknown"},
		{health.AccountBacklogs{List: []health.AccountBacklog{backlogOf("a", 20)}}, cut, "unknown"},
	} {
		state := &health.State{At: ago(0), Consumers: []*health.Consumer{{AccountBacklogs: health.AccountBacklogs{List: []health.AccountBacklog{tt.now}}}}}

		state.CompareAccountBacklogs(&health.State{At: ago(1), Consumers: []*health.Consumer{{AccountBacklogs: tt.before}}})

		require.Equal(t, tt.want, state.Accounts()[0].Growth.String())
	}
}

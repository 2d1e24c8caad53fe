package health_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

// A provider rejects a consumer's credentials, and all dead letters of that consumer died of it. Their problem
// replaces that of the outage, so it must say that the rejection goes on.
func TestProblems_LettersOfALastingRejection(t *testing.T) {
	t.Parallel()

	const refusal = "status 401 Unauthorized"
	outage := history.Pause{Cause: history.PauseGate, Dependency: "payments.example", BeganAt: ago(9), Error: refusal}
	state := &health.State{At: ago(0), Consumers: []*health.Consumer{{Name: "refunds", Running: true, Dead: 4, Outages: []history.Pause{outage}}}}
	state.Causes.List = []dlqstore.Group{{
		ID: "d913d2be4dba", Consumer: "refunds", Reason: dlq.Permanent, Count: 4, First: ago(10), Last: ago(9), SampleErrors: []string{refusal},
	}}

	problems := health.Summarize(state).Problems()

	require.Len(t, problems, 1)
	require.Contains(t, problems[0].Summary, "4 open dead letters")
	require.Contains(t, problems[0].Summary, "payments.example still rejects its credentials")
}

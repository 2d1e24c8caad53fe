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
	require.Contains(t, problems[0].Summary(), "4 open dead letters")
	require.Contains(t, problems[0].Summary(), "payments.example is still rejecting its credentials")
}

// A consumer was retired while its messages had been failing for minutes. They still need a person, but no
// further attempt will come.
func TestJudge_LastingFailuresOfARetiredConsumer(t *testing.T) {
	t.Parallel()

	c := &health.Consumer{Name: "receipts", RanUntil: ago(2), RetiredAt: ago(1), Failures: failures(24, 72, ago(5))}

	concerns := health.Judge(&health.State{At: ago(0), Consumers: []*health.Consumer{c}})

	require.Len(t, concerns, 1)
	require.Equal(t, health.NeedsPerson, concerns[0].Severity)
	require.Equal(t, `failed messages of "receipts" are waiting, and the consumer is retired`, concerns[0].Summary())
}

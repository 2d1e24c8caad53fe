package request_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/provider/request"
)

// A request ran out of time before the database had named a turn. The wait for that zero turn overflowed to 292
// years, and paused the request's whole backlog.
func TestTurn_AskInWithoutATurn(t *testing.T) {
	t.Parallel()

	require.Equal(t, time.Millisecond, request.Turn{}.AskIn())
}

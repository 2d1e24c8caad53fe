package inbox

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
)

// AllocsPerRun does not work in a parallel test.
func TestCheckGates_AllocatesNothing(t *testing.T) {
	in := &Inbox{cfg: Config{Gates: []*breaker.Breaker{breaker.New("invoices", breaker.Config{})}}}
	var err error
	require.Zero(t, testing.AllocsPerRun(1000, func() { err = in.checkGates() }))
	require.NoError(t, err)
}

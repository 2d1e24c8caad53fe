package attempt

import (
	"context"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/provider/twopass"
)

// Beyond the cap, no type joins a batch. But types that only call the ledger must not make all
// others count as prepared, or their retries would mark used calls as unused.
func TestStepTypes_BeyondTheCap(t *testing.T) {
	t.Parallel()

	tests := map[string]struct {
		step         twopass.Step
		wantPrepared bool
	}{
		"Calls":    {step: twopass.Reservation{}},
		"Prepared": {step: prepareStep{}, wantPrepared: true},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			types := newStepTypes()
			for i := range maxStepTypes - 1 {
				types.add(strconv.Itoa(i), tt.step)
			}
			require.True(t, types.asked.mayHave("0"))
			require.Equal(t, tt.wantPrepared, types.prepared.mayHave("0"))
			require.False(t, types.asked.mayHave("other"))

			for i := range 2 * maxStepTypes {
				types.add(strconv.Itoa(i), tt.step)
			}
			types.add("late", prepareStep{})

			require.True(t, types.asked.mayHave("other"))
			require.Equal(t, tt.wantPrepared, types.prepared.mayHave("other"))
			require.True(t, types.prepared.mayHave("late"))
			require.Len(t, types.asked.hashes, maxStepTypes)
		})
	}
}

type prepareStep struct{}

func (prepareStep) Run(context.Context) error { return nil }

func (prepareStep) Used() bool { return false }

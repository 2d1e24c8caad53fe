package console

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The last step of a chart is still filling. Its bar has the step's own count, and is drawn only once, shaded.
func TestSeries_LastBar(t *testing.T) {
	t.Parallel()

	for count, want := range map[int64]string{0: "M145 36v-0h143v0z", 5: "M145 36v-17h143v17z", 10: "M145 36v-34h143v34z"} {
		s := series{values: []int64{10, count}}

		require.Equal(t, want, s.Unfinished())
		require.Equal(t, "M1 36v-34h143v34z", s.Bars())
	}
}

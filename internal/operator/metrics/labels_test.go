package metrics_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/metrics"
)

func TestLabels(t *testing.T) {
	t.Parallel()

	var labels metrics.Labels
	for i := range metrics.MaxLabels {
		require.Equal(t, strconv.Itoa(i), labels.Of(strconv.Itoa(i)))
	}

	require.Equal(t, metrics.Others, labels.Of("one more"))
	require.Equal(t, "0", labels.Of("0"))
}

func TestText(t *testing.T) {
	t.Parallel()

	require.Equal(t, "a?b", metrics.Text("a\xff\xfeb"))
	require.Equal(t, strings.Repeat("é", 127), metrics.Text(strings.Repeat("é", 1<<20)))
}

package figures_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/figures"
)

func TestLabels(t *testing.T) {
	t.Parallel()

	var labels figures.Labels
	for i := range figures.MaxLabels {
		require.Equal(t, strconv.Itoa(i), labels.Of(strconv.Itoa(i)))
	}

	require.Equal(t, figures.Others, labels.Of("one more"))
	require.Equal(t, "0", labels.Of("0"))
}

func TestText(t *testing.T) {
	t.Parallel()

	require.Equal(t, "a?b", figures.Text("a\xff\xfeb"))
	require.Equal(t, strings.Repeat("é", 127)+"?", figures.Text(strings.Repeat("é", 1<<20)))
}

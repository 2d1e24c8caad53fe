package output_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/cmd/semel/internal/output"
)

// One of 100 rows has a huge cell. A pipe gets that cell whole, and the other rows are not padded to its length.
func TestTable_OneHugeCell(t *testing.T) {
	t.Parallel()

	var out strings.Builder
	huge := strings.Repeat("k", 100_000)
	table := output.NewTable(&out, "KEY", "STATE")
	table.Row(huge, "ready")
	for range 99 {
		table.Row("cus_1", "ready")
	}

	require.NoError(t, table.Flush())

	require.Less(t, out.Len(), 2*len(huge))
	require.Contains(t, out.String(), "\n"+huge+"  ready\n")
}

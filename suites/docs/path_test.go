package docs_test

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The index says how long its path is. A reader takes the first page of each row.
func TestIndex_LengthOfThePath(t *testing.T) {
	t.Parallel()

	index := read(t, "docs/README.md")
	stated := regexp.MustCompile(`about ([\d,]+) words`).FindStringSubmatch(index)
	require.NotNil(t, stated)
	want, err := strconv.Atoi(strings.ReplaceAll(stated[1], ",", ""))
	require.NoError(t, err)

	var words int
	for _, row := range regexp.MustCompile(`(?m)^\| \d+ \| \[[^]]+\]\(([^)]+)\)`).FindAllStringSubmatch(index, -1) {
		words += len(strings.Fields(read(t, "docs/"+row[1])))
	}

	require.InDelta(t, want, words, 600)
}

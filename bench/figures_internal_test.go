package main

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A floor follows from a published figure, so the code must have the figure of the pages.
// There it begins the second cell of the one row that names the benchmark.
func TestBenchmarks_HaveThePublishedFigures(t *testing.T) {
	t.Parallel()

	row := regexp.MustCompile(`(?m)^\|[^|\n]*\| ([0-9.]+).*`)
	var rows [][]string
	for _, page := range []string{"../docs/reference/performance.md", "figures.md"} {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		withoutStandby, _, _ := strings.Cut(string(text), "## With a synchronous standby")
		rows = append(rows, row.FindAllStringSubmatch(withoutStandby, -1)...)
	}

	for _, m := range benchmarks() {
		var figure float64
		for _, r := range rows {
			if strings.Contains(r[0], "`"+m.name+"`") {
				require.Zero(t, figure, "%s is published twice", m.name)
				var err error
				figure, err = strconv.ParseFloat(r[1], 64)
				require.NoError(t, err)
			}
		}
		require.InDelta(t, figure, m.goal.Figure(), 0, "%s: the page and Published in bench.go must agree", m.name)
	}
}

package docs_test

import (
	"path"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDesign_ListsEveryPackage(t *testing.T) {
	t.Parallel()

	var listed, packages []string
	for _, cells := range tableRows(section(t, read(t, "docs/contributing/design.md"), "Packages")) {
		listed = append(listed, codeSpans(cells[0])...)
	}
	omitted := regexp.MustCompile(`^(bench|examples|internal|suites)/|/testdata/|_test\.go$`)
	for _, file := range goFiles(t, func(file string) bool { return !omitted.MatchString(file) }) {
		packages = append(packages, path.Dir(file))
	}
	slices.Sort(packages)

	require.ElementsMatch(t, slices.Compact(packages), listed)
}

package docs_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var glossaryItem = regexp.MustCompile(`(?m)^//   - (.+?): (.+)$`)

// Readers of the manual and of go doc get the same terms, with the same meanings.
func TestGlossary_EqualsPackageDocumentation(t *testing.T) {
	t.Parallel()

	_, terms, found := strings.Cut(read(t, "doc.go"), "// # Terms\n")
	require.True(t, found, "doc.go has no section Terms")
	unwrapped := strings.ReplaceAll(terms, "\n//     ", " ")
	var want [][]string
	for _, m := range glossaryItem.FindAllStringSubmatch(unwrapped, -1) {
		want = append(want, m[1:])
	}

	got := tableRows(section(t, read(t, "docs/start/concepts.md"), "Glossary"))

	require.NotEmpty(t, want)
	require.Equal(t, want, got, "copy the terms of doc.go into the glossary of docs/start/concepts.md")
}

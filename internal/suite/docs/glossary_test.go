package docs_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var glossaryItem = regexp.MustCompile(`(?m)^//   - (.+?): (.+)$`)

// The glossary has only the terms that a newcomer needs. Each has the same meaning in go doc, which lists all.
func TestGlossary_AgreesWithPackageDocumentation(t *testing.T) {
	t.Parallel()

	_, terms, found := strings.Cut(read(t, "doc.go"), "// # Terms\n")
	require.True(t, found, "doc.go has no section Terms")
	unwrapped := strings.ReplaceAll(terms, "\n//     ", " ")
	var want [][]string
	for _, m := range glossaryItem.FindAllStringSubmatch(unwrapped, -1) {
		want = append(want, m[1:])
	}

	got := tableRows(section(t, read(t, "docs/start/concepts.md"), "Glossary"))

	require.NotEmpty(t, got)
	require.Subset(t, want, got, "copy the meanings in doc.go into the glossary of docs/start/concepts.md")
}

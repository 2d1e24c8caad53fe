package docs_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Concepts has only the terms that a newcomer needs. Each has the same meaning in the reference, which lists all.
func TestGlossary_AgreesWithReference(t *testing.T) {
	t.Parallel()

	want := tableRows(read(t, "docs/reference/glossary.md"))

	got := tableRows(section(t, read(t, "docs/start/concepts.md"), "Glossary"))

	require.NotEmpty(t, got)
	require.Subset(t, want, got, "copy the meanings in docs/reference/glossary.md into the glossary of docs/start/concepts.md")
}

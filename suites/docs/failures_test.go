package docs_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFailures_SymptomsOccurInTheCode(t *testing.T) {
	t.Parallel()

	notShipped := regexp.MustCompile(`^(bench|examples|internal/testkit|suites)/|_test\.go$`)
	var source strings.Builder
	for _, file := range goFiles(t, func(path string) bool { return !notShipped.MatchString(path) }) {
		source.WriteString(withoutComments(read(t, file)))
	}
	rows := tableRows(read(t, "docs/reference/failures.md"))
	require.Greater(t, len(rows), 20)
	for _, cells := range rows {
		texts := codeSpans(cells[0])
		require.NotEmpty(t, texts, "the symptom %q quotes no text", cells[0])
		for _, text := range texts {
			if !strings.Contains(source.String(), text) {
				t.Errorf("docs/reference/failures.md quotes %q, which is not in the code", text)
			}
		}
	}
}

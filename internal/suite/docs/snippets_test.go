package docs_test

import (
	"path"
	"strings"
	"testing"
)

// Every Go snippet is part of a compiled example, apart from its comments.
func TestSnippets_AreExamples(t *testing.T) {
	t.Parallel()

	var examples strings.Builder
	for _, file := range goFiles(t, isExample) {
		examples.WriteString(withoutComments(read(t, file)))
	}
	service := serviceProgram(t) // TestStart_WholeService runs it
	for _, page := range documents(t) {
		if page == "README.md" {
			continue // TestReadme_Program runs its only snippet
		}
		for _, snippet := range blocks(read(t, page), "go") {
			if snippet != service && !strings.Contains(examples.String(), withoutComments(snippet)) {
				t.Errorf("%s: no example_*_test.go and no file under examples contains:\n%s", page, snippet)
			}
		}
	}
}

func isExample(file string) bool {
	name := path.Base(file)
	return strings.HasPrefix(file, "examples/") || strings.HasPrefix(name, "example_") && strings.HasSuffix(name, "_test.go")
}

// withoutComments also removes indentation and empty lines. The result starts
// and ends with a newline, so that only whole lines match.
func withoutComments(source string) string {
	var out strings.Builder
	out.WriteString("\n")
	for line := range strings.Lines(source) {
		line, _, _ = strings.Cut(" "+strings.TrimSpace(line), " //")
		line = strings.TrimSpace(line)
		if line != "" {
			out.WriteString(line + "\n")
		}
	}
	return out.String()
}

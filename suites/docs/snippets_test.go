package docs_test

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	// anyFence also matches the blocks that the other tests overlook: indented, quoted or with tildes.
	anyFence = regexp.MustCompile("(?ms)^[ \t>]*(?:```+|~~~+) *([^\n]*)\n(.*?)^[ \t>]*(?:```+|~~~+) *$")

	goTag       = regexp.MustCompile(`(?i)^go(lang)?\b`)
	looksLikeGo = regexp.MustCompile(`(?m) := |^\s*(func [\w(]|package \w+$|type \w+ struct)`)
	identifier  = regexp.MustCompile(`(?:^|[^.\w])(\w+)`)
	goString    = regexp.MustCompile("`[^`]*`|\"[^\"\n]*\"")
)

// An example is a compiled file from which the pages may quote. All texts are without comments.
type example struct {
	source string
	types  map[string]string // declarations, by name
}

// Every Go snippet is part of a compiled example, and its page shows the example's types that it uses.
func TestSnippets_AreExamples(t *testing.T) {
	t.Parallel()

	var examples []example
	for _, file := range goFiles(t, isExample) {
		compiled, err := build.Default.MatchFile(filepath.Join(root, path.Dir(file)), path.Base(file))
		require.NoError(t, err)
		if compiled && !strings.Contains(file, "/testdata/") {
			examples = append(examples, parseExample(t, read(t, file)))
		}
	}
	// TestSnippets_ProgramsCompile builds these two from their pages.
	examples = append(examples, parseExample(t, readmeProgram(t)), parseExample(t, serviceProgram(t)))
	// TestTutorial builds the files of its page.
	for _, source := range blocks(read(t, tutorialPage), "go") {
		examples = append(examples, parseExample(t, source))
	}

	for _, page := range files(t, func(file string) bool { return path.Ext(file) == ".md" }) {
		for _, finding := range checkSnippets(read(t, page), examples) {
			t.Errorf("%s: %s", page, finding)
		}
	}
}

// The tests that run these programs are skipped without services.
func TestSnippets_ProgramsCompile(t *testing.T) {
	t.Parallel()

	for _, source := range []string{readmeProgram(t), readmeProgramFor(t, "kafka"), readmeProgramFor(t, "rabbitmq"), serviceProgram(t)} {
		file := filepath.Join(t.TempDir(), "main.go")
		require.NoError(t, os.WriteFile(file, []byte(source), 0o600))
		out, err := command(t, "", "go", "build", "-o", os.DevNull, file).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
}

func TestSnippets_Findings(t *testing.T) {
	t.Parallel()

	const (
		declaration = "type order struct{ ID string }\n"
		function    = "func ship(o order) string {\n\treturn o.ID\n}\n"
		unknown     = "x := unknown()\n"
	)
	examples := []example{parseExample(t, "package p\n"+declaration+function)}
	tests := []struct {
		name, page string
		want       string // the start of the finding, or empty
	}{
		{name: "Complete", page: "```go\n" + declaration + function + "```\n"},
		{name: "TypeShownEarlier", page: "```go\n" + declaration + "```\n\n```go\n" + function + "```\n"},
		{name: "OtherLanguage", page: "```sql\nDO $$ BEGIN x := 1; END $$\n```\n"},
		{name: "TypeHidden", page: "```go\n" + function + "```\n", want: "the page does not show"},
		{name: "Unknown", page: "```go\n" + unknown + "```\n", want: "no example"},
		{name: "InAList", page: "1. Step\n   ```go\n   " + unknown + "   ```\n", want: "no example"},
		{name: "Tildes", page: "~~~go\n" + unknown + "~~~\n", want: "no example"},
		{name: "OtherTag", page: "```Golang title=main.go\n" + unknown + "```\n", want: "no example"},
		{name: "NoTag", page: "```\n" + unknown + "```\n", want: "no example"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			findings := checkSnippets(tt.page, examples)

			if tt.want == "" {
				require.Empty(t, findings)
				return
			}
			require.Len(t, findings, 1)
			require.Contains(t, findings[0], tt.want)
		})
	}
}

// checkSnippets returns a finding for each Go snippet of a page that a reader could not compile.
func checkSnippets(page string, examples []example) (findings []string) {
	snippets := goSnippets(page)
	shown := withoutComments(strings.Join(snippets, ""))
	for _, snippet := range snippets {
		code := withoutComments(snippet)
		var hidden [][]string // for each example that contains the snippet
		for _, e := range examples {
			if strings.Contains(e.source, code) {
				hidden = append(hidden, e.hiddenTypes(code, shown))
			}
		}
		switch {
		case len(hidden) == 0:
			findings = append(findings, "no example_*_test.go and no file under examples contains:\n"+snippet)
		case !slices.ContainsFunc(hidden, func(names []string) bool { return len(names) == 0 }):
			findings = append(findings, fmt.Sprintf("the page does not show the types %v, as the example declares them, for:\n%s", hidden[0], snippet))
		}
	}
	return findings
}

// goSnippets returns the blocks that are tagged as Go, and those without a tag that look like Go.
func goSnippets(page string) (snippets []string) {
	for _, m := range anyFence.FindAllStringSubmatch(page, -1) {
		tag, code := m[1], m[2]
		if goTag.MatchString(tag) || tag == "" && looksLikeGo.MatchString(code) {
			snippets = append(snippets, code)
		}
	}
	return snippets
}

func parseExample(t *testing.T, source string) example {
	t.Helper()
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, "", source, parser.SkipObjectResolution)
	require.NoError(t, err)
	e := example{source: withoutComments(source), types: map[string]string{}}
	for node := range ast.Preorder(file) {
		if spec, ok := node.(*ast.TypeSpec); ok {
			from, to := positions.Position(spec.Pos()).Offset, positions.Position(spec.End()).Offset
			e.types[spec.Name.Name] = strings.TrimSpace(withoutComments(source[from:to]))
		}
	}
	return e
}

// hiddenTypes returns the types that code uses and whose declarations are missing from shown.
// A reader would have to guess them, or would take another type of that name from the page.
func (e example) hiddenTypes(code, shown string) (names []string) {
	for _, m := range identifier.FindAllStringSubmatch(goString.ReplaceAllString(code, ""), -1) {
		if declaration, isType := e.types[m[1]]; isType && !strings.Contains(shown, declaration) {
			names = append(names, m[1])
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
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

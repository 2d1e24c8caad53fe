package docs_test

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const configurationHead = "# Configuration\n" + `
Each Semel component is configured with a struct. If you leave a field at its zero value, Semel uses the default. Most services only need to set the few fields covered in the [production checklist](../operating/production.md).

The tables below show each field's default and meaning, and the [glossary](glossary.md) defines the terms they use. For a field's limits and special cases, read its documentation with a command such as this one:

` + "```sh\ngo doc github.com/semel-go/semel/inbox Config.Lease\n```" + `

For the format of addresses passed on the command line, see [Connections](../operating/connections.md#addresses-on-the-command-line).

<!-- Generated from the docstrings by: go test ./suites/docs -run TestConfiguration_Reference -update -->
`

var (
	configType = regexp.MustCompile(`(Config|Options|^Retry)$`)
	notPublic  = regexp.MustCompile(`^(bench|cmd|examples|suites)/|(^|/)internal/|_test\.go$`)

	docSentence = regexp.MustCompile(`.+?\.(?: |$)`)
	docLink     = regexp.MustCompile(`\[(?:[\w./-]+/)?([\w.]+)\]`)

	// statesDefault matches the ways in which a docstring says what a zero field means.
	statesDefault = regexp.MustCompile(`\b[Dd]efaults? to\b|^By default|^(Zero|Empty|Nil|0) |^If (it|[A-Z]\w+) is (nil|0),`)

	// defaultsTo matches the opening words of a sentence in which only a value follows. The heading of the
	// column makes those words unnecessary.
	defaultsTo = regexp.MustCompile(`^((It |They )?[Dd]efaults? to|(Zero|Empty) (means|is)) `)
	orTo       = regexp.MustCompile(`(, (?:or|and|otherwise)) to `)
)

func TestConfiguration_Reference(t *testing.T) {
	t.Parallel()

	const name = "docs/reference/configuration.md"
	tables := configTables(t)
	page := configurationHead
	for _, config := range slices.Sorted(maps.Keys(tables)) {
		page += fmt.Sprintf("\n## `%s`\n\n%s", config, tables[config])
	}
	if *update {
		require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(page), 0o644))
	}

	require.Equal(t, page, read(t, name), "run this test with -update")
}

// A row has its default in a column of its own, and does not repeat the name of its field.
func TestConfiguration_Cells(t *testing.T) {
	t.Parallel()

	tests := []struct{ name, fields, doc, wantDefault, wantMeaning string }{
		{"Noun", "Poll", "Poll is the interval. A detail. Defaults to 1 s.", "1 s", "The interval."},
		{"Verb", "Hook", "Hook, if set, runs first.", "", "Runs first."},
		{"Condition", "Hold", "Hold, if positive, waits. Zero means no wait.", "no wait", "If positive, waits."},
		{"OnlyDefault", "Logger", "Logger defaults to [slog.Default].", "`slog.Default`", ""},
		{"TwoDefaults", "Lease", "Lease is a time. Defaults to 60 s. By default, the first is 10 s.", "60 s. By default, the first is 10 s.", "A time."},
		{"SentenceStaysWhole", "Auto", "Auto recovers. By default, the source pauses.", "By default, the source pauses.", "Recovers."},
		{"ConditionStaysWhole", "Allow", "Allow decides. If it is nil, all is denied.", "If it is nil, all is denied.", "Decides."},
		{"SecondSentenceStaysWhole", "Mode", "Mode is a mode. Defaults to A, or to B. By default, it reads, and to do so it waits.", "A, or B. By default, it reads, and to do so it waits.", "A mode."},
		{"Alternative", "Wait", "Wait is a time. Defaults to 1 s, or to Poll.", "1 s, or Poll", "A time."},
		{"Pair", "Min Max", "Min and Max bound it. Default to 1 and 2.", "1 and 2", "Bound it."},
		{"PairInTurn", "Rows Bytes", "Rows limits rows. Bytes limits bytes.", "", "Rows limits rows. Bytes limits bytes."},
		{"NameIsNoSubject", "Encoding", "Encoding of a signature.", "", "Encoding of a signature."},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			defaults, meaning := fieldCells(tt.doc, strings.Fields(tt.fields))

			require.Equal(t, tt.wantDefault, defaults)
			require.Equal(t, tt.wantMeaning, meaning)
		})
	}
}

// configTables maps each public configuration struct to its part of the page.
func configTables(t *testing.T) map[string]string {
	t.Helper()
	tables := map[string]string{}
	for _, file := range goFiles(t, func(path string) bool { return !notPublic.MatchString(path) }) {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, read(t, file), parser.ParseComments|parser.SkipObjectResolution)
		require.NoError(t, err)
		ast.FileExports(parsed)
		for _, decl := range parsed.Decls {
			group, ok := decl.(*ast.GenDecl)
			if !ok || group.Tok != token.TYPE {
				continue
			}
			for _, spec := range group.Specs {
				spec := spec.(*ast.TypeSpec)
				body, ok := spec.Type.(*ast.StructType)
				if ok && configType.MatchString(spec.Name.Name) {
					name := parsed.Name.Name + "." + spec.Name.Name
					tables[name] = configIntro(group.Doc) + configTable(t, name, body)
				}
			}
		}
	}
	return tables
}

// configIntro returns the first paragraph of a struct's docstring.
func configIntro(doc *ast.CommentGroup) string {
	first, _, _ := strings.Cut(doc.Text(), "\n\n")
	return docMarkdown(first) + "\n\n"
}

func configTable(t *testing.T, name string, body *ast.StructType) string {
	t.Helper()
	type row struct {
		fields []string
		doc    string
		zero   string
	}
	var rows []row
	for _, field := range body.Fields.List {
		if field.Doc != nil {
			rows = append(rows, row{doc: field.Doc.Text(), zero: zeroDefault(field.Type)})
		}
		// A field without a docstring shares that of the field above it, which must name it.
		for _, ident := range field.Names {
			require.NotEmpty(t, rows, "%s.%s has no docstring", name, ident.Name)
			last := &rows[len(rows)-1]
			require.Contains(t, last.doc, ident.Name, "%s.%s has no docstring", name, ident.Name)
			last.fields = append(last.fields, ident.Name)
		}
	}

	table := "| Field | Default | Meaning |\n|---|---|---|\n"
	for _, r := range rows {
		defaults, meaning := fieldCells(r.doc, r.fields)
		table += fmt.Sprintf("| `%s` | %s | %s |\n", strings.Join(r.fields, "`, `"), cmp.Or(defaults, r.zero), meaning)
	}
	return table
}

// fieldCells returns the default and the meaning of the fields that share a docstring. The meaning is made of
// the sentences that introduce a field. The default is empty if the docstring states none.
func fieldCells(doc string, fields []string) (defaults, meaning string) {
	var quoted string
	var stated []string
	for _, sentence := range docSentence.FindAllString(docMarkdown(doc), -1) {
		introduces := slices.ContainsFunc(fields, func(field string) bool {
			return strings.Contains(sentence, field) && !strings.Contains(quoted, field)
		})
		switch {
		case statesDefault.MatchString(sentence):
			stated = append(stated, strings.TrimSpace(sentence))
		case introduces:
			meaning += sentence
		default:
			continue
		}
		quoted += sentence
	}
	if meaning = withoutSubject(meaning, fields); meaning != "" {
		meaning = strings.ToUpper(meaning[:1]) + meaning[1:]
	}
	return defaultCell(stated, fields), meaning
}

// defaultCell joins the sentences that state a default. If the first one only gives a value, as in
// "Defaults to 1 s.", the cell begins with that value. Every other sentence stays whole.
func defaultCell(sentences, fields []string) string {
	if len(sentences) == 0 {
		return ""
	}
	first := withoutSubject(sentences[0], fields)
	if !defaultsTo.MatchString(first) {
		return strings.Join(sentences, " ")
	}
	value := orTo.ReplaceAllString(defaultsTo.ReplaceAllString(first, ""), "$1 ")
	if len(sentences) == 1 {
		return strings.TrimSuffix(value, ".")
	}
	return value + " " + strings.Join(sentences[1:], " ")
}

// withoutSubject removes the names of fields from the start of text, because their row shows them already.
// A text that begins with only some of them stays whole.
func withoutSubject(text string, fields []string) string {
	subject := regexp.MustCompile(`^` + strings.Join(fields, `(?:,| and) `) + `(?:, if set,|,)? (?:is |are )?`)
	rest := subject.ReplaceAllString(text, "")
	if strings.HasPrefix(rest, "of ") { // as in "Encoding of a signature"
		rest = text
	}
	return strings.TrimSpace(rest)
}

// zeroDefault returns the default of a field whose docstring states none.
func zeroDefault(fieldType ast.Expr) string {
	switch name := types.ExprString(fieldType); {
	case name == "bool":
		return "false"
	case configType.MatchString(name):
		return "see `" + name + "`"
	default:
		return "not set"
	}
}

// docMarkdown turns the text of a docstring into one line that fits into a table.
func docMarkdown(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	text = strings.NewReplacer("|", `\|`, "<", `\<`, "*", `\*`).Replace(text)
	return docLink.ReplaceAllString(text, "`$1`")
}

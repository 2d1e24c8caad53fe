package docs_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	// configTable matches the heading of a struct, and the tables below it, which can have headings of their own.
	configTable = regexp.MustCompile("(?m)^### `(.+)`\n((?:[^#\n].*\n|#### .*\n|\n)+)")

	configType = regexp.MustCompile(`(Config|Options|^Retry)$`)
	notPublic  = regexp.MustCompile(`^(bench|cmd|examples|suites)/|(^|/)internal/|_test\.go$`)
)

func TestConfiguration_ListsEveryField(t *testing.T) {
	t.Parallel()

	listed := map[string][]string{}
	for _, m := range configTable.FindAllStringSubmatch(read(t, "docs/reference/configuration.md"), -1) {
		name := m[1]
		for _, cells := range tableRows(m[2]) {
			fields := codeSpans(cells[0])
			require.Len(t, fields, 1, "%s: each setting has a row of its own", name)
			require.NotEmpty(t, cells[1], "%s: %s has no default", name, cells[0])
			listed[name] = append(listed[name], fields[0])
		}
	}

	declared := configFields(t)
	require.Equal(t, slices.Sorted(maps.Keys(declared)), slices.Sorted(maps.Keys(listed)))
	for name, fields := range declared {
		// The page describes these two once, above the tables.
		fields = slices.DeleteFunc(fields, func(field string) bool { return field == "Logger" || field == "Schema" })
		require.ElementsMatch(t, fields, listed[name], name)
	}
}

// configFields maps each public configuration struct to its exported fields.
func configFields(t *testing.T) map[string][]string {
	t.Helper()
	fields := map[string][]string{}
	for _, file := range goFiles(t, func(path string) bool { return !notPublic.MatchString(path) }) {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, read(t, file), parser.SkipObjectResolution)
		require.NoError(t, err)
		ast.FileExports(parsed)
		for node := range ast.Preorder(parsed) {
			spec, ok := node.(*ast.TypeSpec)
			if !ok || !configType.MatchString(spec.Name.Name) {
				continue
			}
			body, ok := spec.Type.(*ast.StructType)
			if !ok {
				continue
			}
			name := parsed.Name.Name + "." + spec.Name.Name
			for _, field := range body.Fields.List {
				for _, ident := range field.Names {
					fields[name] = append(fields[name], ident.Name)
				}
			}
		}
	}
	return fields
}

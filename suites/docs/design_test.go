package docs_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"regexp"
	"slices"
	"strings"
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

func TestDesign_ListsEveryContextKey(t *testing.T) {
	t.Parallel()

	var listed, keys []string
	for _, cells := range tableRows(section(t, read(t, "docs/contributing/design.md"), "Context values")) {
		isValue := func(name string) bool { return ast.IsExported(name[strings.LastIndex(name, ".")+1:]) }
		listed = append(listed, slices.DeleteFunc(codeSpans(cells[0]), isValue)...)
	}
	unshipped := regexp.MustCompile(`^(bench|examples|internal/testkit|suites)/|/testdata/|_test\.go$`)
	for _, name := range goFiles(t, func(name string) bool { return !unshipped.MatchString(name) }) {
		file, err := parser.ParseFile(token.NewFileSet(), name, read(t, name), parser.SkipObjectResolution)
		require.NoError(t, err)
		for node := range ast.Preorder(file) {
			if key := contextKey(t, name, node); key != "" {
				keys = append(keys, file.Name.Name+"."+key)
			}
		}
	}
	slices.Sort(keys)

	require.ElementsMatch(t, slices.Compact(keys), listed, "list A is in the code, and list B in design.md")
}

// contextKey returns the type of the key if node calls context.WithValue, or the method Value with a literal.
// The second case finds the keys of Semel's own context types. It returns "" for the key of another library.
func contextKey(t *testing.T, file string, node ast.Node) string {
	t.Helper()
	call, ok := node.(*ast.CallExpr)
	if !ok {
		return ""
	}
	function, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return ""
	}
	isWrite := function.Sel.Name == "WithValue" && len(call.Args) == 3
	isRead := function.Sel.Name == "Value" && len(call.Args) == 1
	if !isWrite && !isRead {
		return ""
	}
	key := call.Args[len(call.Args)/2]
	literal, ok := key.(*ast.CompositeLit)
	if !ok {
		_, isImported := key.(*ast.SelectorExpr)
		require.True(t, isRead || isImported, "%s: write a context key as a literal of its own type", file)
		return ""
	}
	keyType := literal.Type
	if generic, ok := keyType.(*ast.IndexExpr); ok {
		keyType = generic.X
	}
	return types.ExprString(keyType)
}

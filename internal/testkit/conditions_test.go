package testkit_test

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// require.Eventually and require.Never call their condition on another goroutine,
// which may not stop the test, and can outlive it.
func TestConditions_DoNotUseTheTest(t *testing.T) {
	t.Parallel()

	repository := os.DirFS("../..")
	var found []string
	err := fs.WalkDir(repository, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case entry.IsDir() && (entry.Name() == "testdata" || strings.HasPrefix(entry.Name(), ".")):
			return fs.SkipDir
		case entry.IsDir() || path.Ext(name) != ".go":
			return nil
		}
		source, err := fs.ReadFile(repository, name)
		if bytes.Contains(source, []byte("require.Eventually")) || bytes.Contains(source, []byte("require.Never")) {
			found = append(found, unsafeConditions(t, name, source)...)
		}
		return err
	})

	require.NoError(t, err)
	require.Empty(t, found, "these conditions may use t on another goroutine: call testkit.Await or testkit.Never")
}

func TestUnsafeConditions(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, body string
		want       int
	}{
		{name: "Literal", body: `require.Eventually(t, func() bool { return done(t) }, d, tick)`, want: 1},
		{name: "Never", body: `require.Neverf(tb, done(tb), d, tick, "done")`, want: 1},
		{name: "Field", body: `require.Eventually(b.t, done(b.t), d, tick)`, want: 1},
		{name: "Variable", body: `ok := func() bool { return done(t) }; require.Eventually(t, ok, d, tick)`, want: 1},
		{name: "Wrapper", body: `_ = func(ok func() bool) { require.Eventually(t, ok, d, tick) }`, want: 1},
		{name: "WithoutTheTest", body: `b := setup(t); require.Eventually(t, b.done.Load, d, tick)`},
		{name: "Testkit", body: `testkit.Never(t, t.Name(), d, done(t))`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Len(t, unsafeConditions(t, "p.go", []byte("package p; func f() {"+tt.body+"}")), tt.want)
		})
	}
}

// unsafeConditions returns the positions of the conditions that mention t or tb, directly or
// through a local function. A function parameter counts too, because its caller may use t in it.
func unsafeConditions(t *testing.T, name string, source []byte) (positions []string) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
	require.NoError(t, err)
	text := func(n ast.Node) string { return string(source[n.Pos()-file.FileStart : n.End()-file.FileStart]) }
	wait := regexp.MustCompile(`^require\.(Eventually|Never)`)

	for _, decl := range file.Decls {
		usesTest := map[string]bool{"t": true, "tb": true}
		for node := range ast.Preorder(decl) {
			switch node := node.(type) {
			case *ast.Field:
				if _, isFunc := node.Type.(*ast.FuncType); isFunc {
					for _, parameter := range node.Names {
						usesTest[parameter.Name] = true
					}
				}
			case *ast.AssignStmt:
				for i, value := range node.Rhs {
					if _, isFunc := value.(*ast.FuncLit); isFunc && mentions(value, usesTest) {
						usesTest[text(node.Lhs[i])] = true
					}
				}
			case *ast.CallExpr:
				if wait.MatchString(text(node.Fun)) && mentions(node.Args[1], usesTest) {
					positions = append(positions, files.Position(node.Pos()).String())
				}
			}
		}
	}
	return positions
}

func mentions(expr ast.Expr, names map[string]bool) bool {
	for node := range ast.Preorder(expr) {
		if ident, ok := node.(*ast.Ident); ok && names[ident.Name] {
			return true
		}
	}
	return false
}

package docs_test

import (
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// hiddenOnPurpose lists the public declarations that may name a type that go doc does not show, each with its reason.
var hiddenOnPurpose = map[string]string{
	"breaker Rate: request.Rate":                         "it has no fields or methods: users pass it from the ledger to the transport",
	"inbox/inboxtest Option: settings":                   "users get options from the package's functions, and write none",
	"jobs Handler: typed.Sealed":                         "users get a handler from package provider, and the internal type keeps them from wrapping it",
	"outbox Engine: commitlog.Source":                    "the internal type keeps other modules from implementing the interface",
	"outbox/replication Engine.Follow: commitlog.Source": "it implements outbox.Engine, and only a relay calls it",
}

// A reader of go doc must be able to look up each type of a parameter, a result or a field.
func TestSignatures_NameOnlyPublicTypes(t *testing.T) {
	t.Parallel()

	var found []string
	for _, pkg := range publicPackages(t) {
		for name, declared := range pkg.declarations() {
			for _, hidden := range pkg.hiddenTypes(declared) {
				found = append(found, pkg.dir+" "+name+": "+hidden)
			}
		}
	}
	slices.Sort(found)

	require.Equal(t, slices.Sorted(maps.Keys(hiddenOnPurpose)), slices.Compact(found), "use an exported type of a public package")
}

// publicPackage is a package that users can import, without its unexported declarations.
type publicPackage struct {
	dir      string
	doc      *doc.Package
	internal map[string]bool // the names under which it imports internal packages
}

func publicPackages(t *testing.T) []publicPackage {
	t.Helper()

	fset := token.NewFileSet()
	byDir := map[string][]*ast.File{}
	for _, file := range goFiles(t, func(file string) bool { return !notPublic.MatchString(file) }) {
		parsed, err := parser.ParseFile(fset, file, read(t, file), parser.ParseComments)
		require.NoError(t, err)
		byDir[path.Dir(file)] = append(byDir[path.Dir(file)], parsed)
	}
	require.Contains(t, byDir, "inbox")

	var packages []publicPackage
	for dir, parsed := range byDir {
		pkg := publicPackage{dir: dir, internal: internalImports(parsed)}
		var err error
		pkg.doc, err = doc.NewFromFiles(fset, parsed, dir)
		require.NoError(t, err)
		packages = append(packages, pkg)
	}
	return packages
}

func internalImports(files []*ast.File) map[string]bool {
	names := map[string]bool{}
	for _, file := range files {
		for _, imported := range file.Imports {
			importPath := strings.Trim(imported.Path.Value, `"`)
			switch {
			case !strings.Contains(importPath, "/internal/"):
			case imported.Name != nil:
				names[imported.Name.Name] = true
			default:
				names[path.Base(importPath)] = true
			}
		}
	}
	return names
}

// declarations returns the type of each exported function, method, type, constant and variable, by name.
func (p publicPackage) declarations() map[string]ast.Expr {
	declared := map[string]ast.Expr{}
	funcs := p.doc.Funcs
	values := slices.Concat(p.doc.Consts, p.doc.Vars)
	for _, typ := range p.doc.Types {
		declared[typ.Name] = typ.Decl.Specs[0].(*ast.TypeSpec).Type
		for _, method := range typ.Methods {
			declared[typ.Name+"."+method.Name] = method.Decl.Type
		}
		funcs = slices.Concat(funcs, typ.Funcs)
		values = slices.Concat(values, typ.Consts, typ.Vars)
	}
	for _, f := range funcs {
		declared[f.Name] = f.Decl.Type
	}
	for _, value := range values {
		for _, spec := range value.Decl.Specs {
			if spec := spec.(*ast.ValueSpec); spec.Type != nil {
				declared[spec.Names[0].Name] = spec.Type
			}
		}
	}
	return declared
}

// hiddenTypes returns the unexported and internal types that a declared type names.
func (p publicPackage) hiddenTypes(declared ast.Expr) []string {
	var hidden []string
	ast.Inspect(declared, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.Field: // Its own name is not a type.
			hidden = append(hidden, p.hiddenTypes(node.Type)...)
			return false
		case *ast.SelectorExpr:
			if p.internal[types.ExprString(node.X)] {
				hidden = append(hidden, types.ExprString(node))
			}
			return false
		case *ast.Ident:
			if !node.IsExported() && types.Universe.Lookup(node.Name) == nil {
				hidden = append(hidden, node.Name)
			}
		}
		return true
	})
	return hidden
}

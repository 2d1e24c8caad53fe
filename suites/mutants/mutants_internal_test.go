package main

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/overlay"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestCatalogue_KnowsEveryMutant(t *testing.T) {
	t.Parallel()

	var known []string
	for _, p := range catalogue() {
		known = append(known, p.name)
		require.NotEmpty(t, p.proofs, p.name)
	}
	require.ElementsMatch(t, overlay.Names(), known)
}

// For a change, CI runs only the first proof of each mutant. So it would not notice that
// another proof was renamed or moved.
func TestCatalogue_ProofsExist(t *testing.T) {
	t.Parallel()

	declared := map[string][]string{}
	for _, m := range catalogue() {
		for _, p := range m.proofs {
			if declared[p.pkg] == nil {
				declared[p.pkg] = testsOf(t, p.pkg)
			}
			test, _, _ := strings.Cut(p.test, "/")
			require.True(t, slices.Contains(declared[p.pkg], test), "mutant %s: %s has no %s", m.name, p.pkg, test)
		}
	}
}

// testsOf returns the names of the tests that a package of this module declares.
func testsOf(t *testing.T, pkg string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join("../..", pkg, "*_test.go"))
	require.NoError(t, err)
	var names []string
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, m := range testFunc.FindAllStringSubmatch(string(text), -1) {
			names = append(names, m[1])
		}
	}
	return names
}

// module writes a module with a mutant, "broken", and tests that catch or miss
// it.
func module(t *testing.T) *builder {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":  "module example.com/mutated\n\ngo 1.26\n",
		"well.go": "package mutated\n\nfunc answer() int { return 42 }\n",
		"mutated_test.go": `package mutated

import (
	"flag"
	"testing"
)

var mutant = flag.String("mutant", "", "")

func TestSees(t *testing.T) {
	if answer() != 42 || *mutant == "broken" {
		t.Fatalf("answers %d", answer())
	}
}
func TestBlind(*testing.T)     {}
func TestFails(t *testing.T)   { t.Fatal("always") }
func TestSkipped(t *testing.T) { t.Skip("no service") }
`,
		"other/other_test.go": "package other\n\nimport \"testing\"\n\nfunc TestOther(*testing.T) {}\n",
	} {
		path := filepath.Join(dir, filepath.FromSlash(name))
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	}
	mutants := map[string]overlay.Mutant{"broken": {
		{File: "well.go", Old: "42", New: "41"},
		{File: "other/other_test.go", Old: "{}", New: "{ undefined() }"},
	}}
	return &builder{root: dir, dir: t.TempDir(), find: func(name string) (overlay.Mutant, error) { return mutants[name], nil }}
}

func TestProve(t *testing.T) {
	t.Parallel()
	services.Long(t)

	tests := []struct {
		name  string
		proof proof
		want  string // the expected error; empty if the mutant is caught
	}{
		{name: "Caught", proof: proof{pkg: ".", test: "TestSees"}},
		{name: "CaughtForTheRightReason", proof: proof{pkg: ".", test: "TestSees", shows: `answers 41`}},
		{name: "CaughtInAChild", proof: proof{pkg: ".", test: "TestSees", buildsChildren: true, shows: `answers 42`}},
		{name: "WrongReason", proof: proof{pkg: ".", test: "TestSees", shows: `answers 40`}, want: "TestSees failed, but not with answers 40"},
		{name: "NotCaught", proof: proof{pkg: ".", test: "TestBlind"}, want: "TestBlind passes with the mutant"},
		{name: "FailsAnyway", proof: proof{pkg: ".", test: "TestFails"}, want: "TestFails fails without a mutant too"},
		{name: "Skipped", proof: proof{pkg: ".", test: "TestSkipped"}, want: "it was skipped"},
		{name: "NoSuchTest", proof: proof{pkg: ".", test: "TestNowhere"}, want: "no such test"},
		{name: "NoSuchSubtest", proof: proof{pkg: ".", test: "TestBlind/Nowhere"}, want: "no such test"},
		{name: "DoesNotCompile", proof: proof{pkg: "./other", test: "TestOther"}, want: "TestOther did not run"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var progress bytes.Buffer

			results := prove(t.Context(), module(t), []mutant{{"broken", []proof{tt.proof}}}, &progress)

			require.Len(t, results, 1)
			if tt.want == "" {
				require.NoError(t, results[0].err)
				require.Equal(t, "MUTANT broken caught=true by=TestSees", results[0].String())
			} else {
				require.ErrorContains(t, results[0].err, tt.want)
				require.Contains(t, results[0].String(), "MUTANT broken caught=false by=")
			}
		})
	}
}

func TestChoose(t *testing.T) {
	t.Parallel()

	all := []mutant{{name: "a"}, {name: "b"}}
	chosen, err := choose(all, []string{"b"})
	require.NoError(t, err)
	require.Equal(t, all[1:], chosen)
	chosen, err = choose(all, nil)
	require.NoError(t, err)
	require.Equal(t, all, chosen)
	_, err = choose(all, []string{"c"})
	require.EqualError(t, err, `unknown mutant "c"`)
}

func TestWithProofs(t *testing.T) {
	t.Parallel()

	all := []mutant{{"a", []proof{{test: "TestQuick"}, {test: "TestSlow"}}}}
	first, err := withProofs(all, "first")
	require.NoError(t, err)
	require.Equal(t, []mutant{{"a", []proof{{test: "TestQuick"}}}}, first)
	every, err := withProofs(all, "all")
	require.NoError(t, err)
	require.Len(t, every[0].proofs, 2)
	_, err = withProofs(all, "some")
	require.EqualError(t, err, `-proofs is "some": use all or first`)
}

func TestOmitOtherTests(t *testing.T) {
	t.Parallel()

	const source = "package a\nfunc TestMain(m *testing.M) {}\nfunc TestCut(t *testing.T) {}\nfunc TestCu(t *testing.T) {}"

	edits, err := omitOtherTests(fstest.MapFS{"a/a_test.go": {Data: []byte(source)}}, "./a", []proof{{test: "TestCut/Handled"}})

	require.NoError(t, err)
	require.Equal(t, overlay.Mutant{{File: "a/a_test.go", Old: "\nfunc TestCu(t *testing.T)", New: "\nfunc _(t *testing.T)"}}, edits)
}

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/quicklist"
	"github.com/semel-go/semel/internal/testkit/services"
)

const root = "../../.."

// Each shipped package that has tests has some in the list, and each listed test exists.
func TestList(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	packages, err := findPackages(t.Context(), nil)
	require.NoError(t, err)
	p, err := choose(listText, packages, "")
	require.NoError(t, err)

	var withTests, chosen []string
	for _, pkg := range packages {
		if len(pkg.tests) > 0 {
			withTests = append(withTests, pkg.path)
		}
	}
	for _, pkg := range p.packages {
		chosen = append(chosen, pkg.path)
	}
	listed := quicklist.Parse(listText).Packages
	require.ElementsMatch(t, withTests, chosen, "add the quick tests of a new package to %s", quicklist.Path)
	require.ElementsMatch(t, withTests, listed, "remove a package that is gone from %s", quicklist.Path)
}

// Only TestMain can keep a plain "go test" from running the tests that are not listed.
func TestList_PackagesWithOtherTestsHaveTestMain(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	packages, err := findPackages(t.Context(), nil)
	require.NoError(t, err)
	list := quicklist.Parse(listText)
	call := regexp.MustCompile(`services\.Run\(|testkit\.VerifyTestMain\(`)
	hasCall := func(file string) bool {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		return call.Match(text)
	}

	for _, pkg := range packages {
		files, err := filepath.Glob(filepath.Join(root, pkg.path, "*_test.go"))
		require.NoError(t, err)
		i := slices.IndexFunc(pkg.tests, func(name string) bool { return !list.Has(pkg.path, name) })
		if i >= 0 && !slices.ContainsFunc(files, hasCall) {
			t.Errorf("%s: list %s in %s, or add: func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }", pkg.path, pkg.tests[i], quicklist.Path)
		}
	}
}

func TestChoose(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const list = "./b * -TestRace # a comment\n./a\n\tTestOne\n"
	a, b := testPackage{"./a", []string{"TestOne", "TestTwo"}}, testPackage{"./b", []string{"TestTwo", "TestRace"}}
	tests := []struct {
		name, list, pattern string
		want                plan
		wantErr             string
	}{
		{name: "All", list: list, want: plan{unlisted: 2, packages: []testPackage{{"./b", []string{"TestTwo"}}, {"./a", []string{"TestOne"}}}}},
		{name: "Narrowed", list: list, pattern: "Two/Sub", want: plan{pattern: "Two/Sub", unlisted: 1, packages: []testPackage{{"./b", []string{"TestTwo"}}}}},
		{name: "OnlyUnlisted", list: list, pattern: "TestRace", wantErr: "make test-full"},
		{name: "NoSuchTest", list: list, pattern: "TestThree", wantErr: "select no test"},
		{name: "InvalidPattern", list: list, pattern: "Test(", wantErr: "missing closing )"},
		{name: "RenamedTest", list: "./a TestUno", wantErr: "lists TestUno, but ./a has no such test"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			got, err := choose(tt.list, []testPackage{a, b}, tt.pattern)

			if tt.wantErr != "" {
				require.ErrorContains(t, err, tt.wantErr)
				return
			}
			require.NoError(t, err)
			require.Equal(t, tt.want, got)
		})
	}
}

func TestReport(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const (
		passes = `{"Action":"run","Test":"TestA"} {"Action":"output","Test":"TestA","Output":"noise\n"} {"Action":"pass","Test":"TestA"}`
		fails  = `{"Action":"run","Test":"TestB"} {"Action":"output","Test":"TestB","Output":"two effects\n"} {"Action":"fail","Test":"TestB"}`
		skips  = `{"Action":"run","Test":"TestC"} {"Action":"run","Test":"TestC/Sub"}
			{"Action":"output","Test":"TestC/Sub","Output":"    c_test.go:9: SKIPPED, PROVES NOTHING: no broker\n"}
			{"Action":"skip","Test":"TestC/Sub"} {"Action":"pass","Test":"TestC"}`
	)
	tests := []struct {
		name, events, pattern string
		exitsWithError        bool
		wantOutput, wantErr   string
	}{
		{name: "Passed", events: passes + skips, wantOutput: "SKIPPED 1: no broker\nPASSED: 1 tests, 1 skipped."},
		{name: "Failed", events: passes + fails, exitsWithError: true, wantOutput: "FAIL ./a\n=== TestB\ntwo effects\n", wantErr: "./a"},
		{name: "FailedOutsideTheTests", events: passes + `{"Action":"output","Output":"a leak\n"}`, exitsWithError: true, wantOutput: "a leak", wantErr: "./a"},
		{name: "AllSkipped", events: skips, wantErr: "make test-full"},
		{name: "OneAlternativeSkipped", events: passes + skips, pattern: "TestA|TestC", wantErr: "make test-full"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var out strings.Builder
			r := &report{out: &out, plan: plan{pattern: tt.pattern}}
			res := readEvents("./a", strings.NewReader(tt.events))
			res.failed = tt.exitsWithError

			r.add(res)
			err := r.conclude()

			require.Contains(t, out.String(), tt.wantOutput)
			require.NotContains(t, out.String(), "noise")
			if tt.wantErr == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, tt.wantErr)
			require.NotContains(t, out.String(), "PASSED")
		})
	}
}

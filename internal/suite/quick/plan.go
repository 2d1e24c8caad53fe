package main

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/semel-go/semel/internal/testkit/quicklist"
	"github.com/semel-go/semel/internal/testkit/runpattern"
)

//go:embed tests.txt
var listText string

const (
	module = "github.com/semel-go/semel"

	// promisePackage is the only listed package that is not shipped.
	promisePackage = "./internal/suite/promise"
)

// errOnlyInFull refuses a selection that would pass without testing anything.
var errOnlyInFull = errors.New("check PKG and RUN, or run them with 'make test-full'")

// testPackage is a package with the names of its tests, examples and fuzz targets.
type testPackage struct {
	path  string // relative to the module, such as ./inbox
	tests []string
}

// plan is the work of one run.
type plan struct {
	// packages have only their chosen tests. They are in the order of the list.
	packages []testPackage

	// pattern is the user's -run, which may also narrow subtests.
	pattern string

	// unlisted counts the tests that the user has selected, but only "make test-full" runs.
	unlisted int
}

// choose returns the listed tests of the packages that match a -run pattern.
func choose(text string, packages []testPackage, pattern string) (plan, error) {
	list := quicklist.Parse(text)
	matches, err := runpattern.TopLevel(pattern)
	if err != nil {
		return plan{}, err
	}
	p := plan{pattern: pattern}
	for _, pkg := range packages {
		if err := list.Check(pkg.path, pkg.tests); err != nil {
			return plan{}, err
		}
		chosen := testPackage{path: pkg.path}
		for _, name := range pkg.tests {
			switch {
			case !matches(name):
			case list.Has(pkg.path, name):
				chosen.tests = append(chosen.tests, name)
			default:
				p.unlisted++
			}
		}
		if len(chosen.tests) > 0 {
			p.packages = append(p.packages, chosen)
		}
	}
	switch {
	case len(p.packages) == 0 && p.unlisted == 0:
		return plan{}, errors.New("PKG and RUN select no test. For a suite in internal/suite, name its package in PKG and use 'make test-full'")
	case len(p.packages) == 0:
		return plan{}, fmt.Errorf("'make test' skips every test of this selection: %w", errOnlyInFull)
	}
	slices.SortFunc(p.packages, func(a, b testPackage) int {
		return slices.Index(list.Packages, a.path) - slices.Index(list.Packages, b.path)
	})
	return p, nil
}

// findPackages returns the packages that match the patterns. Without patterns, it returns
// the shipped packages and the tests of the promise.
func findPackages(ctx context.Context, patterns []string) ([]testPackage, error) {
	if len(patterns) == 0 {
		all, err := findPackages(ctx, []string{module + "/..."})
		return slices.DeleteFunc(all, func(p testPackage) bool { return !quicklist.IsShipped(p.path) && p.path != promisePackage }), err
	}
	cmd := exec.CommandContext(ctx, "go", append([]string{"list", "-find", "-json=ImportPath,Dir,TestGoFiles,XTestGoFiles", "--"}, patterns...)...)
	cmd.Env = append(os.Environ(), "GOWORK=off") // in the workspace, the module's pattern also matches examples and bench
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("find the packages %s: %w", strings.Join(patterns, " "), err)
	}
	var packages []testPackage
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var found struct {
			ImportPath, Dir           string
			TestGoFiles, XTestGoFiles []string
		}
		if err := decoder.Decode(&found); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		tests, err := quicklist.TestsIn(found.Dir, slices.Concat(found.TestGoFiles, found.XTestGoFiles))
		if err != nil {
			return nil, err
		}
		packages = append(packages, testPackage{path: "." + strings.TrimPrefix(found.ImportPath, module), tests: tests})
	}
	return packages, nil
}

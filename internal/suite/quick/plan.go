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
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/semel-go/semel/internal/testkit/runpattern"
)

//go:embed tests.txt
var listText string

const (
	listPath = "internal/suite/quick/tests.txt"
	module   = "github.com/semel-go/semel"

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
func choose(list string, packages []testPackage, pattern string) (plan, error) {
	entries, order := parseList(list)
	matches, err := runpattern.TopLevel(pattern)
	if err != nil {
		return plan{}, err
	}
	p := plan{pattern: pattern}
	for _, pkg := range packages {
		listed, err := listedTests(pkg, entries[pkg.path])
		if err != nil {
			return plan{}, err
		}
		chosen := testPackage{path: pkg.path}
		for _, name := range pkg.tests {
			switch {
			case !matches(name):
			case slices.Contains(listed, name):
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
	slices.SortFunc(p.packages, func(a, b testPackage) int { return slices.Index(order, a.path) - slices.Index(order, b.path) })
	return p, nil
}

// parseList returns the entries of each package, and the packages in their order.
// The head of tests.txt describes the format.
func parseList(list string) (entries map[string][]string, order []string) {
	entries = map[string][]string{}
	var path string
	for line := range strings.Lines(list) {
		line, _, _ = strings.Cut(line, "#")
		for word := range strings.FieldsSeq(line) {
			if strings.HasPrefix(word, ".") {
				path, order = word, append(order, word)
			} else {
				entries[path] = append(entries[path], word)
			}
		}
	}
	return entries, order
}

// listedTests resolves the entries of a package. It refuses an unknown name, so that a
// renamed test does not drop out unnoticed.
func listedTests(pkg testPackage, entries []string) (listed []string, err error) {
	for _, entry := range entries {
		name, excluded := strings.CutPrefix(entry, "-")
		switch {
		case entry == "*":
			listed = slices.Clone(pkg.tests)
		case !slices.Contains(pkg.tests, name):
			return nil, fmt.Errorf("%s lists %s, but %s has no such test: correct the list", listPath, name, pkg.path)
		case excluded:
			listed = slices.DeleteFunc(listed, func(other string) bool { return other == name })
		default:
			listed = append(listed, name)
		}
	}
	return listed, nil
}

func isShipped(path string) bool {
	return !strings.HasPrefix(path, "./internal/suite") && !strings.HasPrefix(path, "./internal/testkit")
}

// findPackages returns the packages that match the patterns. Without patterns, it returns
// the shipped packages and the tests of the promise.
func findPackages(ctx context.Context, patterns []string) ([]testPackage, error) {
	if len(patterns) == 0 {
		all, err := findPackages(ctx, []string{module + "/..."})
		return slices.DeleteFunc(all, func(p testPackage) bool { return !isShipped(p.path) && p.path != promisePackage }), err
	}
	cmd := exec.CommandContext(ctx, "go", append([]string{"list", "-find", "-json=ImportPath,Dir,TestGoFiles,XTestGoFiles", "--"}, patterns...)...)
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
		tests, err := testsIn(found.Dir, slices.Concat(found.TestGoFiles, found.XTestGoFiles))
		if err != nil {
			return nil, err
		}
		packages = append(packages, testPackage{path: "." + strings.TrimPrefix(found.ImportPath, module), tests: tests})
	}
	return packages, nil
}

var testFunc = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Example)\w*)\((?:\w+ \*testing\.[TF])?\)`)

func testsIn(dir string, files []string) (names []string, err error) {
	for _, file := range files {
		text, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil {
			return nil, err
		}
		for _, match := range testFunc.FindAllSubmatch(text, -1) {
			names = append(names, string(match[1]))
		}
	}
	return names, nil
}

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

const (
	module = "github.com/semel-go/semel"

	// promisePackage is the only package in the test kits that runs by default.
	promisePackage = "./internal/testkit/promise"
)

// relative turns an import path of the module into a path such as ./inbox.
func relative(importPath string) string { return "." + strings.TrimPrefix(importPath, module) }

// isShipped reports whether a path such as ./inbox is outside the test kits.
func isShipped(path string) bool { return !strings.HasPrefix(path, "./internal/testkit") }

// findPackages returns the packages that match the patterns and have tests. Those with the
// most test files come first, so that no large package runs alone at the end.
// Without patterns, it returns the tests of the promise and the shipped packages.
func findPackages(ctx context.Context, patterns []string) ([]string, error) {
	if len(patterns) == 0 {
		all, err := findPackages(ctx, []string{module + "/..."})
		shipped := slices.DeleteFunc(all, func(path string) bool { return !isShipped(path) })
		return append([]string{promisePackage}, shipped...), err
	}
	const format = `{{.ImportPath}} {{join .TestGoFiles " "}} {{join .XTestGoFiles " "}}`
	cmd := exec.CommandContext(ctx, "go", append([]string{"list", "-find", "-f", format, "--"}, patterns...)...)
	cmd.Env = append(os.Environ(), "GOWORK=off") // in the workspace, the module's pattern also matches the other modules
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("find the packages %s: %w", strings.Join(patterns, " "), err)
	}
	var packages []string
	testFiles := map[string]int{}
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		if len(fields) > 1 {
			path := relative(fields[0])
			packages = append(packages, path)
			testFiles[path] = len(fields) - 1
		}
	}
	if len(packages) == 0 {
		return nil, errors.New("PKG selects no package with tests")
	}
	slices.SortStableFunc(packages, func(a, b string) int { return cmp.Compare(testFiles[b], testFiles[a]) })
	return packages, nil
}

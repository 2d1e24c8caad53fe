package runpattern

import (
	"fmt"
	"slices"
	"strings"
)

// TopLevel returns a function that reports whether "go test" starts a top-level test
// under a pattern. The empty pattern starts every test.
func TopLevel(pattern string) (func(test string) bool, error) {
	var branches []func(string) bool
	for _, branch := range split(pattern, '|') {
		if _, err := compile(branch); err != nil {
			return nil, fmt.Errorf("read -run %q: %w", pattern, err)
		}
		starts, _ := compile(split(branch, '/')[0]) // it is a part of the valid branch
		branches = append(branches, starts)
	}
	return func(test string) bool {
		return slices.ContainsFunc(branches, func(starts func(string) bool) bool { return starts(test) })
	}, nil
}

// Within narrows a valid pattern to the named top-level tests. It keeps the pattern's
// choice of subtests.
func Within(tests []string, pattern string) string {
	var narrowed []string
	for _, branch := range split(pattern, '|') {
		levels := split(branch, '/')
		starts, _ := compile(levels[0])
		names := slices.DeleteFunc(slices.Clone(tests), func(test string) bool { return !starts(test) })
		levels[0] = "^(" + strings.Join(names, "|") + ")$"
		narrowed = append(narrowed, strings.Join(levels, "/"))
	}
	return strings.Join(narrowed, "|")
}

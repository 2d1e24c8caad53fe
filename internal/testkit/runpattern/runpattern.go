// Package runpattern checks that a -run pattern of "go test" selected tests.
//
// "go test" passes if its pattern matches nothing, so a test that was renamed or
// moved drops out of a run unnoticed. scripts/gotest.sh checks every pattern
// with this package. A Go program that starts tests calls [Check] itself.
package runpattern

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var verdict = regexp.MustCompile(`(?m)^\s*--- (?:PASS|FAIL): (\S+)`)

// Check returns an error unless each alternative of pattern matches a test that
// passed or failed in output. A skipped test does not count, because it proves
// nothing. The output must come from a run with -v.
//
// For example, ^Test(A|B)$ needs both TestA and TestB.
func Check(pattern, output string) error {
	var ran []string
	for _, match := range verdict.FindAllStringSubmatch(output, -1) {
		ran = append(ran, match[1])
	}
	return CheckNames(pattern, ran)
}

// CheckNames is [Check] for the names of the tests and subtests that have run.
func CheckNames(pattern string, ran []string) error {
	var errs []error
	for _, alternative := range alternatives(pattern) {
		selects, err := compile(alternative)
		if err != nil {
			return fmt.Errorf("read -run %q: %w", pattern, err)
		}
		if !slices.ContainsFunc(ran, selects) {
			errs = append(errs, fmt.Errorf("-run %q: there is no such test, or it was skipped", alternative))
		}
	}
	return errors.Join(errs...)
}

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

// compile returns a function that reports whether pattern selects a test. As in
// "go test", a slash separates the patterns for a test and its subtests.
func compile(pattern string) (func(test string) bool, error) {
	var levels []*regexp.Regexp
	for _, text := range split(pattern, '/') {
		level, err := regexp.Compile(strings.ReplaceAll(text, " ", "_")) // "go test" rewrites names in the same way
		if err != nil {
			return nil, err
		}
		levels = append(levels, level)
	}
	return func(test string) bool {
		names := strings.Split(test, "/")
		return len(names) >= len(levels) && slices.EqualFunc(levels, names[:len(levels)], (*regexp.Regexp).MatchString)
	}, nil
}

// groupStart matches the opening of a group, with its flags if it has any.
var groupStart = regexp.MustCompile(`^\((\?[a-zA-Z-]*:)?`)

// alternatives returns one narrower pattern for each alternative in pattern.
// It narrows one group at a time, so (A|B)(C|D) does not need all four combinations.
func alternatives(pattern string) []string {
	var found []string
	if branches := split(pattern, '|'); len(branches) > 1 {
		for _, branch := range branches {
			found = append(found, alternatives(branch)...)
		}
		return found
	}
	start := 0
	for _, i := range outermost(pattern) {
		switch pattern[i] {
		case '(':
			start = i + len(groupStart.FindString(pattern[i:]))
		case ')':
			if inner := alternatives(pattern[start:i]); len(inner) > 1 {
				for _, alternative := range inner {
					found = append(found, pattern[:start]+alternative+pattern[i:])
				}
			}
		}
	}
	if len(found) == 0 {
		return []string{pattern}
	}
	return found
}

// split cuts pattern at each separator that is outside all groups.
func split(pattern string, separator byte) []string {
	var parts []string
	start := 0
	for _, i := range outermost(pattern) {
		if pattern[i] == separator {
			parts = append(parts, pattern[start:i])
			start = i + 1
		}
	}
	return append(parts, pattern[start:])
}

// outermost returns the offsets of the bytes that are not escaped, in a character
// class or within a group. The parentheses of an outermost group are among them.
func outermost(pattern string) []int {
	var offsets []int
	depth, inClass := 0, false
	for i := 0; i < len(pattern); i++ {
		switch c := pattern[i]; {
		case c == '\\':
			i++
		case c == '[' || inClass:
			inClass = c != ']'
		default:
			if c == ')' {
				depth--
			}
			if depth == 0 {
				offsets = append(offsets, i)
			}
			if c == '(' {
				depth++
			}
		}
	}
	return offsets
}

// Package quicklist reads the list of the quick tests, which "make test" and a plain
// "go test" run. The head of the list describes its format.
package quicklist

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Path is the place of the list in the repository.
const Path = "internal/suite/quick/tests.txt"

// Parallel is the number of a package's tests that run at once. Each has a pool, and
// the embedded PostgreSQL has 300 connections.
const Parallel = 4

// List names the quick tests of each package.
type List struct {
	// Packages holds paths such as ./inbox, in the order of the list.
	Packages []string

	entries map[string][]string
}

// Parse reads the text of a list.
func Parse(text string) List {
	list := List{entries: map[string][]string{}}
	var pkg string
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		for word := range strings.FieldsSeq(line) {
			if strings.HasPrefix(word, ".") {
				pkg, list.Packages = word, append(list.Packages, word)
			} else {
				list.entries[pkg] = append(list.entries[pkg], word)
			}
		}
	}
	return list
}

// Has reports whether a top-level test of a package is quick.
func (l List) Has(pkg, test string) bool {
	entries := l.entries[pkg]
	if slices.Contains(entries, "*") {
		return !slices.Contains(entries, "-"+test)
	}
	return slices.Contains(entries, test)
}

// Check refuses an entry that is not among the tests of its package, so that a renamed
// test does not drop out unnoticed.
func (l List) Check(pkg string, tests []string) error {
	for _, entry := range l.entries[pkg] {
		name := strings.TrimPrefix(entry, "-")
		if entry != "*" && !slices.Contains(tests, name) {
			return fmt.Errorf("%s lists %s, but %s has no such test: correct the list", Path, name, pkg)
		}
	}
	return nil
}

// IsShipped reports whether a path such as ./inbox is outside the suites and the test kits.
func IsShipped(path string) bool {
	return !strings.HasPrefix(path, "./internal/suite") && !strings.HasPrefix(path, "./internal/testkit")
}

var testFunc = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Example)\w*)\((?:\w* ?\*testing\.[TF])?\)`)

// TestsIn returns the names of the tests, examples and fuzz targets in some files of a folder.
func TestsIn(dir string, files []string) (names []string, err error) {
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

package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/semel-go/semel/internal/testkit/runpattern"
)

// report prints the progress and the conclusion of a run.
type report struct {
	out             io.Writer
	packages, ended int
	results         map[string]*result // by import path
}

func newReport(out io.Writer, packages int) *report {
	return &report{out: out, packages: packages, results: map[string]*result{}}
}

// read reads the output of "go test -json" to its end. Its error names the failed packages.
func (r *report) read(events io.Reader) error {
	var failed []string
	for lines := bufio.NewReader(events); ; {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			break
		}
		var e event
		if json.Unmarshal(line, &e) != nil {
			e.Output = string(line)
		}
		r.add(e)
		if e.Action == "fail" && e.Test == "" {
			failed = append(failed, relative(e.Package))
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("%s: the output is above", strings.Join(failed, ", "))
	}
	return nil
}

func (r *report) add(e event) {
	if e.Package == "" { // the compiler or the go command has printed it
		fmt.Fprint(r.out, e.Output)
		return
	}
	if r.results[e.Package] == nil {
		r.results[e.Package] = &result{outputs: map[string]string{}}
	}
	r.results[e.Package].add(e)
	if e.Test == "" && (e.Action == "pass" || e.Action == "fail") {
		r.printEnd(e)
	}
}

// printEnd prints one line for a package. For the promise it prints one for each test.
func (r *report) printEnd(e event) {
	r.ended++
	place := fmt.Sprintf("[%2d/%d]", r.ended, r.packages)
	path, res := relative(e.Package), r.results[e.Package]
	switch {
	case e.Action == "fail":
		fmt.Fprintf(r.out, "%s FAIL %s\n%s", place, path, res.failure())
	case path == promisePackage:
		fmt.Fprintf(r.out, "%s ok   the promise:\n", place)
		for _, name := range res.topLevel() {
			fmt.Fprintf(r.out, "             %s\n", sentence(name))
		}
	default:
		fmt.Fprintf(r.out, "%s ok   %-34s %3d passed %5.1f s\n", place, path, len(res.topLevel()), e.Elapsed)
	}
}

var capital = regexp.MustCompile(`[A-Z]`)

// sentence turns TestACopyHasNoEffect into "a copy has no effect".
func sentence(test string) string {
	return strings.ToLower(strings.TrimSpace(capital.ReplaceAllString(strings.TrimPrefix(test, "Test"), " $0")))
}

// conclude prints the skips and the last line of a run without failures. It returns an error
// instead of that line if an alternative of the -run pattern has proved nothing.
func (r *report) conclude(pattern string) error {
	var passed []string
	var tests, slow int
	reasons := map[string]int{}
	for _, res := range r.results {
		passed = append(passed, res.passed...)
		tests += len(res.topLevel())
		slow += res.slow
		for _, reason := range res.skips {
			reasons[reason]++
		}
	}
	if slow > 0 {
		reasons["marked as slow: name them with RUN, or use 'make test-full'"] = slow
	}
	for _, reason := range slices.Sorted(maps.Keys(reasons)) {
		fmt.Fprintf(r.out, "SKIPPED %d: %s\n", reasons[reason], reason)
	}
	if err := runpattern.CheckNames(cmp.Or(pattern, "."), passed); err != nil {
		return fmt.Errorf("%w: check PKG and RUN, or run them with 'make test-full'", err)
	}
	fmt.Fprintf(r.out, "PASSED: %d tests. 'make test-full' adds the slow tests, -race, real brokers and PgBouncer.\n", tests)
	return nil
}

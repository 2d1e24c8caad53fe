package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/semel-go/semel/internal/testkit/runpattern"
)

// result is the outcome of one package.
type result struct {
	path string
	took time.Duration

	// passed holds the names of the tests and subtests that passed and proved something.
	passed []string

	// skips holds the reason of each test and subtest that lacked a prerequisite. Other
	// skips are cases that do not apply, such as a feature that a transport does not have.
	skips []string

	failed bool

	// failure is the output of the failed tests, and that of the compiler or the package itself.
	failure string
}

// missing matches the skips of package services.
var missing = regexp.MustCompile(`SKIPPED, PROVES NOTHING: (.*)`)

// readEvents reads the output of "go test -json". The caller sets failed, from the exit status.
func readEvents(path string, events io.Reader) result {
	res := result{path: path}
	outputs := map[string]string{} // of the tests that have not passed, by name
	var started []string
	for decoder := json.NewDecoder(events); ; {
		var e struct{ Action, Test, Output string }
		if decoder.Decode(&e) != nil {
			break
		}
		switch {
		case strings.HasPrefix(e.Output, "=== "): // the test pauses or continues
		case e.Output != "":
			outputs[e.Test] += e.Output
		case e.Test == "":
		case e.Action == "run":
			started, outputs[e.Test] = append(started, e.Test), "=== "+e.Test+"\n"
		case e.Action == "skip":
			if match := missing.FindStringSubmatch(outputs[e.Test]); match != nil {
				res.skips = append(res.skips, match[1])
			}
			delete(outputs, e.Test)
		case e.Action == "pass":
			// A test whose subtests were all skipped has proved nothing.
			if !hasSubtest(started, e.Test) || hasSubtest(res.passed, e.Test) {
				res.passed = append(res.passed, e.Test)
			}
			delete(outputs, e.Test)
		}
	}
	for _, name := range append(started, "") {
		res.failure += outputs[name]
	}
	return res
}

func hasSubtest(names []string, test string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, test+"/") })
}

// topLevel returns the passed tests without their subtests.
func (res result) topLevel() []string {
	return slices.DeleteFunc(slices.Clone(res.passed), func(name string) bool { return strings.Contains(name, "/") })
}

// report prints the progress and the conclusion of a run. It is safe for concurrent use.
type report struct {
	out  io.Writer
	plan plan

	mu      sync.Mutex // guards out and results
	results []result
}

// add prints one line for a package. For the promise it prints one for each test.
func (r *report) add(res result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results = append(r.results, res)
	place := fmt.Sprintf("[%2d/%d]", len(r.results), len(r.plan.packages))
	switch {
	case res.failed:
		fmt.Fprintf(r.out, "%s FAIL %s\n%s", place, res.path, res.failure)
	case res.path == promisePackage:
		fmt.Fprintf(r.out, "%s ok   the promise:\n", place)
		for _, name := range res.topLevel() {
			fmt.Fprintf(r.out, "             %s\n", sentence(name))
		}
	default:
		fmt.Fprintf(r.out, "%s ok   %-34s %3d passed %5.1f s\n", place, res.path, len(res.topLevel()), res.took.Seconds())
	}
}

var capital = regexp.MustCompile(`[A-Z]`)

// sentence turns TestACopyHasNoEffect into "a copy has no effect".
func sentence(test string) string {
	return strings.ToLower(strings.TrimSpace(capital.ReplaceAllString(strings.TrimPrefix(test, "Test"), " $0")))
}

// conclude prints the skips and the last line. It returns an error instead of that line if
// a package has failed, or if the selection has proved nothing.
func (r *report) conclude() error {
	var failed, passed []string
	tests, skipped, reasons := 0, 0, map[string]int{}
	for _, res := range r.results {
		if res.failed {
			failed = append(failed, res.path)
		}
		passed = append(passed, res.passed...)
		tests, skipped = tests+len(res.topLevel()), skipped+len(res.skips)
		for _, reason := range res.skips {
			reasons[reason]++
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(reasons)) {
		fmt.Fprintf(r.out, "SKIPPED %d: %s\n", reasons[reason], reason)
	}
	if len(failed) > 0 {
		return fmt.Errorf("%s: the output is above", strings.Join(failed, ", "))
	}
	if err := runpattern.CheckNames(cmp.Or(r.plan.pattern, "."), passed); err != nil {
		return fmt.Errorf("%w: %w", err, errOnlyInFull)
	}
	others := ""
	if r.plan.unlisted > 0 {
		others = fmt.Sprintf("%d more tests, ", r.plan.unlisted)
	}
	fmt.Fprintf(r.out, "PASSED: %d tests, %d skipped. Only 'make test-full' adds %s-race, real brokers, PgBouncer and the mixed test.\n", tests, skipped, others)
	return nil
}

package main

import (
	"regexp"
	"slices"
	"strings"

	"github.com/semel-go/semel/internal/testkit/services"
)

// event is one line of "go test -json". Test is empty if it concerns the whole package.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64 // in seconds
}

// result collects the events of one package.
type result struct {
	// started and passed hold the names of tests and subtests. A test whose subtests were
	// all skipped has proved nothing, so it does not count as passed.
	started, passed []string

	// outputs holds the output of each test until it passes or is skipped. The package's
	// own output has the empty name.
	outputs map[string]string

	// slow counts the tests that were skipped as slow.
	slow int

	// skips holds the reason of each test and subtest that lacked a prerequisite. Other
	// skips are cases that do not apply, such as a feature that a transport does not have.
	skips []string
}

// missing matches the skips of package services.
var missing = regexp.MustCompile(`SKIPPED, PROVES NOTHING: (.*)`)

func (res *result) add(e event) {
	switch {
	case strings.HasPrefix(e.Output, "=== "): // the test pauses or continues
	case e.Output != "":
		res.outputs[e.Test] += e.Output
	case e.Test == "":
	case e.Action == "run":
		res.started = append(res.started, e.Test)
		res.outputs[e.Test] = "=== " + e.Test + "\n"
	case e.Action == "skip":
		if strings.Contains(res.outputs[e.Test], services.SlowReason) {
			res.slow++
		}
		if match := missing.FindStringSubmatch(res.outputs[e.Test]); match != nil {
			res.skips = append(res.skips, match[1])
		}
		delete(res.outputs, e.Test)
	case e.Action == "pass":
		if !hasSubtest(res.started, e.Test) || hasSubtest(res.passed, e.Test) {
			res.passed = append(res.passed, e.Test)
		}
		delete(res.outputs, e.Test)
	}
}

func hasSubtest(names []string, test string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, test+"/") })
}

// failure returns the output of the failed or unfinished tests, and that of the package itself.
func (res *result) failure() string {
	var text strings.Builder
	for _, name := range res.started {
		text.WriteString(res.outputs[name])
	}
	return text.String() + res.outputs[""]
}

// topLevel returns the passed tests without their subtests.
func (res *result) topLevel() []string {
	return slices.DeleteFunc(slices.Clone(res.passed), func(name string) bool { return strings.Contains(name, "/") })
}

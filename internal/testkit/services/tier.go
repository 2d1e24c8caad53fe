package services

import (
	"flag"
	"os"
	"testing"

	"github.com/semel-go/semel/internal/testkit/runpattern"
)

// Slow marks a test that takes more than about half a second, depends on timing, or needs
// an installed program. A plain "go test" and "make test" skip it. It runs if it is [Named],
// and wherever services are required, as in the other targets.
func Slow(tb testing.TB) {
	tb.Helper()
	if !required() && !All() && !Named() {
		tb.Skipf("%s: use -run '^%s$', or 'make test-full test-suites'", SlowReason, tb.Name())
	}
}

// SlowReason begins the message with which [Slow] skips a test.
const SlowReason = "a slow test"

// Named reports whether -run or -fuzz has chosen the tests of this process. A pattern that
// matches every test, such as . or ^Test, is no choice.
func Named() bool {
	if flagValue("test.fuzz") != "" {
		return true
	}
	matches, err := runpattern.TopLevel(flagValue("test.run"))
	return err == nil && !matches("Test") // package testing reports an invalid pattern
}

func flagValue(name string) string { return flag.Lookup(name).Value.String() }

// AllVariable turns the long tests on if it is "1". "make test-long" sets it.
const AllVariable = "SEMEL_TEST_ALL"

// All reports whether the long tests run. A test that scales uses it to choose
// its size.
func All() bool { return os.Getenv(AllVariable) == "1" }

// Long skips a long test, unless [All] is true.
func Long(tb testing.TB) {
	tb.Helper()
	if !All() {
		tb.Skip("a long test: run 'make test-long', or set " + AllVariable + "=1")
	}
}

// Size returns long if [All] is true, and short otherwise.
func Size[T any](short, long T) T {
	if All() {
		return long
	}
	return short
}

// Sample returns all cases of a campaign if [All] is true, and the first n
// otherwise.
func Sample[T any](cases []T, n int) []T {
	return Size(cases[:min(n, len(cases))], cases)
}

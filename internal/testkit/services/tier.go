package services

import (
	"fmt"
	"os"
	"testing"
)

// TestsVariable selects the tests that run. By default only the quick tests do. The value "slow"
// adds the slow tests, and "long" adds both the slow and the long tests.
const TestsVariable = "SEMEL_TESTS"

// The values of [TestsVariable].
const (
	quickTests = "quick"
	slowTests  = "slow"
	longTests  = "long"
)

// selectedTests returns the value of [TestsVariable]. It panics on an unknown value, because a
// typo would otherwise skip tests that the contributor has asked for.
func selectedTests() string {
	switch value := os.Getenv(TestsVariable); value {
	case "":
		return quickTests
	case quickTests, slowTests, longTests:
		return value
	default:
		panic(fmt.Sprintf("%s is %q: use %s, %s or %s", TestsVariable, value, quickTests, slowTests, longTests))
	}
}

// Slow marks a test that takes more than about half a second, depends on timing, or needs an
// installed program. It skips the test unless [TestsVariable] is "slow" or "long".
func Slow(tb testing.TB) {
	tb.Helper()
	if selectedTests() == quickTests {
		tb.Skipf("a slow test: set %s=%s, or use 'make test-full'", TestsVariable, slowTests)
	}
}

// Long marks a test that takes more than a few seconds, or that asserts a time which a noisy
// machine can miss. It skips the test unless [All] is true.
func Long(tb testing.TB) {
	tb.Helper()
	if !All() {
		tb.Skipf("a long test: set %s=%s", TestsVariable, longTests)
	}
}

// All reports whether the long tests run. A test that scales uses it to choose its size.
func All() bool { return selectedTests() == longTests }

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

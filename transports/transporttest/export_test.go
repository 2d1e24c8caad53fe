package transporttest

import (
	"slices"
	"testing"
	"testing/synctest"
)

// RunOnFakeClock is like [Run], but its waits take no time, and a slow machine expires no lease.
// If names are given, it runs only those subtests.
func RunOnFakeClock(t *testing.T, newTransport func(t *testing.T) Transport, features Features, names ...string) {
	for _, r := range rules() {
		if len(names) > 0 && !slices.Contains(names, r.name) {
			continue
		}
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { r.run(t, newTransport, features) })
		})
	}
}

// Sentences returns the sentence of each subtest of the suite, by name.
func Sentences() map[string]string {
	sentences := map[string]string{}
	for _, r := range rules() {
		sentences[r.name] = r.sentence
	}
	return sentences
}

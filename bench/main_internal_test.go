package main

import (
	"os"
	"slices"
	"testing"
)

// A benchmark starts its busy loops from its own program. In a test that program is the
// test binary, and each loop would run all tests again.
func TestMain(m *testing.M) {
	if slices.Equal(os.Args[1:], []string{spinArgument}) {
		main()
		return
	}
	m.Run()
}

package main

import (
	"testing"
)

// A benchmark starts its busy loops from its own program. In a test that program is the
// test binary, and each loop would run all tests again.
func TestMain(m *testing.M) {
	if _, isChild := spinRole.Args(); isChild {
		main()
		return
	}
	m.Run()
}

package flaky_test

import (
	"flag"
	"fmt"
	"os"
	"testing"
)

var marker = flag.String("marker", "", "a folder that TestRare creates in its first run")

var leaked bool

func TestMain(m *testing.M) {
	m.Run()
	if leaked {
		fmt.Println("a goroutine has leaked")
		os.Exit(1)
	}
}

// TestLeak passes, but its package fails afterwards.
func TestLeak(*testing.T) { leaked = true }

// TestRare would pass in a second run.
func TestRare(t *testing.T) {
	if os.Mkdir(*marker, 0o700) == nil {
		t.Fatal("a rare race")
	}
}

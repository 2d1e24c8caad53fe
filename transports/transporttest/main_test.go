package transporttest_test

import (
	"os"
	"testing"

	"github.com/semel-go/semel/internal/testkit"
)

func TestMain(m *testing.M) {
	if _, isChild := mutantRole.Args(); isChild {
		os.Exit(m.Run()) // some mutants leak
	}
	testkit.VerifyTestMain(m)
}

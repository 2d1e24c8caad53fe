package transporttest_test

import (
	"os"
	"testing"

	"github.com/semel-go/semel/internal/testkit"
)

func TestMain(m *testing.M) {
	if os.Getenv(mutantVariable) != "" {
		os.Exit(m.Run()) // some mutants leak
	}
	testkit.VerifyTestMain(m)
}

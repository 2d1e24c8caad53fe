package transporttest_test

import (
	"os"
	"testing"

	"github.com/semel-go/semel/internal/testkit"
)

func TestMain(m *testing.M) {
	if os.Getenv(plantVariable) != "" {
		os.Exit(m.Run()) // some plants leak
	}
	testkit.VerifyTestMain(m)
}

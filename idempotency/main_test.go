package idempotency_test

import (
	"os"
	"testing"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
)

func TestMain(m *testing.M) {
	if os.Getenv(childURL) != "" {
		child.Main(serveUntilKilled)
	}
	testkit.VerifyTestMain(m)
}

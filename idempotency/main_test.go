package idempotency_test

import (
	"testing"

	"github.com/semel-go/semel/internal/testkit"
)

func TestMain(m *testing.M) {
	serverRole.Main(serveUntilKilled)
	testkit.VerifyTestMain(m)
}

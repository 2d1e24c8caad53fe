package outboxstore_test

import (
	"testing"

	"github.com/semel-go/semel/internal/testkit"
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

package systemtest_test

import (
	"testing"

	"github.com/semel-go/semel/internal/testkit"
)

func TestMain(m *testing.M) {
	consumerRole.Main(childMain)
	replicaRole.Main(replicaMain)
	limitedRole.Main(limitedMain)
	providerRole.Main(providerMain)
	testkit.VerifyTestMain(m)
}

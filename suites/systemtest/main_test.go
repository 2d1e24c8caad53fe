package systemtest_test

import (
	"os"
	"testing"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
)

func TestMain(m *testing.M) {
	switch {
	case os.Getenv(childEnv) != "":
		child.Main(childMain)
	case os.Getenv(replicaEnv) != "":
		child.Main(replicaMain)
	case os.Getenv(limitedEnv) != "":
		child.Main(limitedMain)
	case os.Getenv(providerEnv) != "":
		os.Exit(providerMain())
	}
	testkit.VerifyTestMain(m)
}

// Package systemtest_test tests the package primary and its consumers on real servers that freeze.
//
// These tests import inbox. If they were in the folder of primary, which also has internal tests, Go
// would compile every package between the two a second time.
package systemtest_test

import (
	"os"
	"testing"

	"github.com/semel-go/semel/internal/testkit/services"
)

func TestMain(m *testing.M) { os.Exit(services.Run(m)) }

package runpattern_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/runpattern"
)

func TestWithin(t *testing.T) {
	t.Parallel()

	for pattern, want := range map[string]string{
		"":                "^(TestCut|TestRun)$",
		"Cut":             "^(TestCut)$",
		"Test(Cut|Other)": "^(TestCut)$",
		"Cut/(A|B)|Run":   "^(TestCut)$/(A|B)|^(TestRun)$",
	} {
		require.Equal(t, want, runpattern.Within([]string{"TestCut", "TestRun"}, pattern), pattern)
	}
}

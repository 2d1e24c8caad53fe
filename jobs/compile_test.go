package jobs_test

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// A program gives a kind the payloads and handlers of another type. The compiler refuses exactly those lines.
func TestKind_WrongTypeDoesNotCompile(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	source, err := os.ReadFile("testdata/wrongtypes/main.go")
	require.NoError(t, err)
	var want, got []string
	for i, line := range strings.Split(string(source), "\n") {
		if strings.HasSuffix(line, "// wrong") {
			want = append(want, strconv.Itoa(i+1))
		}
	}

	output, err := exec.CommandContext(t.Context(), "go", "build", "-o", os.DevNull, "./testdata/wrongtypes").CombinedOutput()

	require.Error(t, err)
	for _, match := range regexp.MustCompile(`main\.go:(\d+):\d+: cannot use`).FindAllStringSubmatch(string(output), -1) {
		got = append(got, match[1])
	}
	require.Equal(t, want, got, "%s", output)
	require.Len(t, regexp.MustCompile(`main\.go:\d+`).FindAll(output, -1), len(want), "%s", output)
}

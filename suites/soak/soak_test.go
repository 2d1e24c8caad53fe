package main_test

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/overlay"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A short soak with every disturbance. It is too short for a reliable trend, so
// growth only has to stay below that of the leaking mutants.
func TestSoak(t *testing.T) {
	t.Parallel()
	services.Long(t)
	binary := build(t, "")

	status, out := soak(t, binary, "-for", "10s", "-rate", "100")

	require.Contains(t, []int{0, 1}, status, "%s", out)
	require.Regexp(t, `(?m)^SOAK for=10s sent=\d+ distinct=\d+ effects=\d+ dead=\d+ duplicates=\d+ lost=0 doubled=0 reordered_in_key=0 disturbances=\d+$`, out)
	require.Greater(t, field(t, out, `SOAK for=10s sent=(\d+)`), field(t, out, `SOAK for=10s .*distinct=(\d+)`))
	require.Positive(t, field(t, out, `SOAK broker=kafka .*dead=(\d+)`))
	require.Positive(t, field(t, out, `SOAK broker=rabbitmq .*dead=(\d+)`))
	require.GreaterOrEqual(t, field(t, out, `SOAK for=10s .*duplicates=(\d+)`), field(t, out, `SOAK for=10s sent=(\d+)`)-field(t, out, `SOAK for=10s .*distinct=(\d+)`))
	require.Positive(t, field(t, out, `disturbances=(\d+)`))
	require.Less(t, growth(t, out, "goroutines"), leaked)
	require.Less(t, growth(t, out, "fds"), leakedConnections)
}

// The leaks of the mutants: a goroutine for every fifth message, a connection for
// every fiftieth.
const (
	leaked            = 70
	leakedConnections = 9
)

func TestSoak_Leak(t *testing.T) {
	t.Parallel()
	services.Long(t)
	binary := build(t, "")

	for _, tt := range []struct {
		mutant, resource string
		least            int
	}{
		{mutant: "leak", resource: "goroutines", least: leaked},
		{mutant: "leak-connection", resource: "fds", least: leakedConnections}, // not sessions, which the server may have ended
	} {
		t.Run(tt.mutant, func(t *testing.T) {
			t.Parallel()

			status, out := soak(t, binary, "-for", "10s", "-rate", "100", "-mutant", tt.mutant)

			require.Equal(t, 1, status, "%s", out)
			require.Regexp(t, `(?m)^SOAK resource=`+tt.resource+` .*flat=false$`, out)
			require.Contains(t, out, tt.resource+" has grown from")
			require.Contains(t, out, "the consumer leaks")
			require.GreaterOrEqual(t, growth(t, out, tt.resource), tt.least)
		})
	}
}

// The soak detects mutants of the library. The second appears only when messages
// are waiting during a drain.
func TestSoak_Mutant(t *testing.T) {
	t.Parallel()
	services.Long(t)

	for _, tt := range []struct {
		mutant, disturb, seen string
	}{
		{mutant: "no-claim", seen: "doubled"},
		{mutant: "settle-unhandled", disturb: "restart", seen: "lost"},
	} {
		t.Run(tt.mutant, func(t *testing.T) {
			t.Parallel()

			status, out := soak(t, build(t, tt.mutant), "-for", "10s", "-rate", "200", "-disturb", tt.disturb)

			require.Equal(t, 1, status, "%s", out)
			require.Positive(t, field(t, out, `SOAK for=10s .*`+tt.seen+`=(\d+)`), "%s", out)
			require.Contains(t, out, "messages were lost")
		})
	}
}

// build builds the program, with an optional library mutant.
func build(t *testing.T, mutant string) (binary string) {
	t.Helper()
	binary = filepath.Join(t.TempDir(), "soak")
	flag, err := overlay.Flag(t.Context(), mutant, t.TempDir())
	require.NoError(t, err)
	out, err := exec.CommandContext(t.Context(), "go", "build", flag, "-o", binary, ".").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return binary
}

// soak runs the binary against the test services.
func soak(t *testing.T, binary string, args ...string) (status int, out string) {
	t.Helper()
	services.Postgres(t)
	services.RealKafka(t)
	services.RabbitMQ(t)
	var both bytes.Buffer
	cmd := exec.CommandContext(t.Context(), binary, args...)
	cmd.Stdout, cmd.Stderr = &both, &both
	err := cmd.Run()
	if _, ended := err.(*exec.ExitError); !ended { //nolint:errorlint // as it comes from Run
		require.NoError(t, err)
	}
	return cmd.ProcessState.ExitCode(), both.String()
}

func field(t *testing.T, out, pattern string) int {
	t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(out)
	require.NotNil(t, match, "no %s in:\n%s", pattern, out)
	n, err := strconv.Atoi(match[1])
	require.NoError(t, err)
	return n
}

// growth is by how much a resource has grown between the second tenth of a
// soak and the last.
func growth(t *testing.T, out, resource string) int {
	t.Helper()
	line := `SOAK resource=` + resource + ` first=`
	return field(t, out, line+`\S+ last=(\d+)`) - field(t, out, line+`(\d+)`)
}

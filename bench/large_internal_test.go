package main

import (
	"bytes"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// A benchmark that ignored its size of payloads would publish the figure of small ones a second time.
func TestRun_LargePayloads(t *testing.T) {
	services.Slow(t)
	services.Postgres(t)
	services.RealKafka(t)
	t.Parallel()
	var stdout, stderr bytes.Buffer

	err := run(t.Context(), []string{"-run", `^(inline|service\.kafka|outbox|webhook\.vs).*_100k$`, "-rounds", "1", "-for", "200ms", "-messages", "100"}, &stdout, &stderr)

	require.NoError(t, err, stderr.String())
	require.Len(t, regexp.MustCompile(`(?m)^BENCH \S+ [0-9.]+ .*\b10[0-9]{4} bytes`).FindAllString(stdout.String(), -1), 4, stdout.String())
}

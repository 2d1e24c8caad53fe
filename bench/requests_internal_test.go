package main

import (
	"bytes"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// Each benchmark checks that every request or message had one effect, on both sides.
func TestRun_RequestsAndCalls(t *testing.T) {
	services.Slow(t)
	services.Postgres(t)
	t.Parallel()
	var stdout, stderr bytes.Buffer

	err := run(t.Context(), []string{"-run", `^(calls|idempotency)\.(remote_)?vs_handwritten_`, "-rounds", "1", "-for", "300ms"}, &stdout, &stderr)

	require.NoError(t, err, stderr.String())
	require.Len(t, regexp.MustCompile(`(?m)^BENCH \S+ [0-9.]+ .*\b(300|100000) bytes`).FindAllString(stdout.String(), -1), 6, stdout.String())
}

func TestRun_HotKeysAndMaxRate(t *testing.T) {
	services.Slow(t)
	services.Postgres(t)
	t.Parallel()
	var stdout, stderr bytes.Buffer

	err := run(t.Context(), []string{"-run", `^hotkey\.others_2000_s|^maxrate\.share_at_100`, "-rounds", "1", "-for", "1s"}, &stdout, &stderr)

	require.NoError(t, err, stderr.String())
	require.Len(t, regexp.MustCompile(`(?m)^BENCH \S+ [0-9.]+ `).FindAllString(stdout.String(), -1), 2, stdout.String())
}

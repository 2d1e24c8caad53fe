package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRun(t *testing.T) {
	t.Parallel()

	var out strings.Builder

	require.NoError(t, run(t.Context(), nil, &out), &out)

	require.Contains(t, out.String(), "the database of the buckets 32 to 63 has 64 deposits\nRESULT deposits=128 lost=0 doubled=0\n")
}

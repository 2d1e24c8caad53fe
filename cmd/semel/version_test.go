package main_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVersion(t *testing.T) {
	t.Parallel()

	for _, word := range []string{"version", "-version", "--version"} {
		require.Regexp(t, `^semel \S+, schema version \d+, go`, semel(t, "", word).stdout)
	}
	require.Regexp(t, `"schema_version": \d+`, semel(t, "", "version", "-json").stdout)
}

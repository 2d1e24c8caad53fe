package schema_test

import (
	"io"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/schema"
)

// Package suites/thirdparty/migrators runs the files with the real tools.
func TestTool_Files(t *testing.T) {
	t.Parallel()

	goose, err := schema.Goose.Files("")
	require.NoError(t, err)
	require.NoError(t, fstest.TestFS(goose, "0001_create_tables.sql", "0018_keep_causes_and_results.sql"))

	golangMigrate, err := schema.GolangMigrate.Files("")
	require.NoError(t, err)
	require.NoError(t, fstest.TestFS(golangMigrate, "0001_create_tables.up.sql", "0001_create_tables.down.sql"))
}

func TestTool_RefusesBadArguments(t *testing.T) {
	t.Parallel()

	_, err := schema.Tool("flyway").Files("")
	require.ErrorContains(t, err, "must be goose or golang-migrate")
	_, err = schema.Goose.Files("a\nb")
	require.ErrorIs(t, err, schema.ErrName)

	require.ErrorContains(t, schema.Tool("").Print(io.Discard, "", 0, 0), "must be goose or golang-migrate")
	require.ErrorIs(t, schema.Goose.Print(io.Discard, "a\nb", 0, 1), schema.ErrName)
	require.ErrorContains(t, schema.GolangMigrate.Print(io.Discard, "", 0, 99), "this program knows versions 0 to")
	require.ErrorContains(t, schema.Goose.Print(io.Discard, "", 1, 0), "one file holds both directions")
}

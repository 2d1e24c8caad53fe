package dedupstore_test

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/schema"
)

const claimsFile = "testdata/claims.sql"

var update = flag.Bool("update", false, "rewrite "+claimsFile)

func claimOf(schemaName string, form dedupstore.Form) string {
	return dedupstore.New(schemaName).QueueClaim(&pgx.Batch{}, dedup.Entry{}, form, dedupstore.Limits{}).SQL
}

func TestForm_FileShowsEveryClaim(t *testing.T) {
	t.Parallel()

	tests := []struct {
		message string
		form    dedupstore.Form
	}{
		{"a new message", dedupstore.Form{}},
		{"a new message with a key", dedupstore.Form{LocksKey: true}},
		{"a new message with a key, which follows a backlog", dedupstore.Form{LocksKey: true, ChecksBacklog: true}},
		{"a stored message whose row stays", dedupstore.Form{HasRow: true}},
		{"a stored message whose row stays, with a key", dedupstore.Form{HasRow: true, LocksKey: true}},
		{"a stored message whose row stays, with a key, which follows a backlog", dedupstore.Form{HasRow: true, LocksKey: true, ChecksBacklog: true}},
		{"a stored message whose row is removed", dedupstore.Form{HasRow: true, RemovesRow: true}},
		{"a stored message whose row is removed, with a key", dedupstore.Form{HasRow: true, RemovesRow: true, LocksKey: true}},
		{
			"a stored message whose row is removed, with a key, which follows a backlog",
			dedupstore.Form{HasRow: true, RemovesRow: true, LocksKey: true, ChecksBacklog: true},
		},
		{"a stored message that keeps its place in its key", dedupstore.Form{HasRow: true, LocksKey: true, YieldsKey: true}},
	}
	var got strings.Builder
	got.WriteString("-- The forms of the engine's claim, as they are sent. Each statement ends before its semicolon.\n" +
		"-- Generated from ../queries/claim_timed.sql by: go test ./internal/tables/dedupstore -run TestForm -update\n")
	for i, tt := range tests {
		fmt.Fprintf(&got, "\n-- ==== %d. The claim of %s\n-- ==== %+v\n%s;\n", i+1, tt.message, tt.form, claimOf("", tt.form))
	}
	if *update {
		require.NoError(t, os.WriteFile(claimsFile, []byte(got.String()), 0o600))
	}

	want, err := os.ReadFile(claimsFile)
	require.NoError(t, err)
	require.Equal(t, string(want), got.String(), "if the change is intended, run this test with -update")
}

// The read before Config.Prepare sends backlog_behind.sql alone, and must find the same backlog as the claim.
// The schema's name contains a placeholder, which must not be renumbered.
func TestForm_ChecksBacklogAsTheInboxDoes(t *testing.T) {
	t.Parallel()

	const schemaName = "tenant$2"
	alone, err := os.ReadFile("../stored/queries/backlog_behind.sql")
	require.NoError(t, err)
	column := schema.Qualify(strings.NewReplacer("$2", "$10", "$3", "$11").Replace(string(alone)), schemaName)

	claim := claimOf(schemaName, dedupstore.Form{LocksKey: true, ChecksBacklog: true})

	require.Equal(t, claimOf(schemaName, dedupstore.Form{LocksKey: true})+", (\n"+column+")", claim)
}

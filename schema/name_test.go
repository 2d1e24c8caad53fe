package schema_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/schema"
)

func TestQualify(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, sql, schema, want string
	}{
		{name: "Default", sql: "SELECT semel.f(a) FROM semel.t", want: `SELECT "semel".f(a) FROM "semel".t`},
		{name: "Quoted", sql: "FROM semel.t", schema: `a "b`, want: `FROM "a ""b".t`},
		{name: "OnlyWholeWords", sql: "FROM xsemel.t, x_semel.t, semelx.t", schema: "s", want: "FROM xsemel.t, x_semel.t, semelx.t"},
		{name: "NotInLiterals", sql: "'semel.a' 'it''s semel.a' semel.b", schema: "s", want: `'semel.a' 'it''s semel.a' "s".b`},
		{name: "NotInComments", sql: "-- it's semel.a\nFROM semel.b -- semel.c", schema: "s\nDROP", want: "-- it's semel.a\nFROM \"s\nDROP\".b -- semel.c"},
		{name: "NotInQuotedNames", sql: `"semel.a" semel.b`, schema: "s", want: `"semel.a" "s".b`},
		{name: "InFunctionBodies", sql: "AS $$ SELECT semel.f() $$", schema: "s", want: `AS $$ SELECT "s".f() $$`},
		{name: "Twice", sql: "semel.a", schema: "semel", want: `"semel".a`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Equal(t, tt.want, schema.Qualify(tt.sql, tt.schema))
		})
	}
}

// A regular expression specifies Qualify. It is too slow to be the implementation.
func FuzzQualify(f *testing.F) {
	tokens := regexp.MustCompile(`'(?:[^']|'')*'|--[^\n]*|"(?:[^"]|"")*"|\bsemel\.`)
	for _, sql := range []string{
		"semel.semel.a", "'semel.''semel.' semel.", "'a'' semel.", `"semel.""'" semel. "semel.`,
		"-- ' semel.\nsemel. '--' semel. --", "_semel. 1semel. Xsemel. ésemel. -semel.\xff",
	} {
		f.Add(sql)
	}
	f.Fuzz(func(t *testing.T, sql string) {
		want := tokens.ReplaceAllStringFunc(sql, func(token string) string {
			if token == "semel." {
				return `"other".`
			}
			return token
		})
		require.Equal(t, want, schema.Qualify(sql, "other"))
	})
}

func TestCheckName(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, schema, want string
	}{
		{name: "Empty", schema: ""},
		{name: "Longest", schema: strings.Repeat("x", 63)},
		{name: "Strange", schema: `é "quoted'; --`},
		{name: "TooLong", schema: strings.Repeat("x", 64), want: "64 bytes, PostgreSQL allows 63"},
		{name: "TooLongInBytes", schema: strings.Repeat("é", 32), want: "64 bytes"},
		{name: "NUL", schema: "a\x00b", want: `"a\x00b": contains a control character`},
		{name: "Newline", schema: "a\nb", want: "contains a control character"},
		{name: "NotUTF8", schema: "a\xff", want: "not UTF-8"},
		{name: "Reserved", schema: "pg_semel", want: "the prefix pg_"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			err := schema.CheckName(tt.schema)

			if tt.want == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorIs(t, err, schema.ErrName)
			require.ErrorContains(t, err, tt.want)
		})
	}
}

package main_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// completions asks as the scripts do. It returns the kind of the last word, and the candidates.
func completions(t *testing.T, url string, words ...string) (kind string, candidates []string) {
	t.Helper()
	r := semel(t, url, append([]string{"__complete"}, words...)...)
	require.Zero(t, r.code)
	require.Empty(t, r.stderr)
	kind, rest, _ := strings.Cut(r.stdout, "\n")
	for line := range strings.Lines(rest) {
		word, _, _ := strings.Cut(line, "\t")
		candidates = append(candidates, word)
	}
	return kind, candidates
}

func TestCompletion_AgreesWithHelp(t *testing.T) {
	t.Parallel()

	listedFlag := regexp.MustCompile(`(?m)^  (-[a-z-]+)( \w+)?(?:\n    )?\t`)
	for path, help := range helpTexts(t) {
		words := strings.Fields(path)
		if names := subcommands(help); names != nil {
			_, got := completions(t, "", append(words, "")...)
			require.Equal(t, append(names, "help"), got, path)
			continue
		}
		_, got := completions(t, "", append(words, "-")...)
		for _, match := range listedFlag.FindAllStringSubmatch(help, -1) {
			require.Contains(t, got, match[1], path)
		}
		require.Contains(t, got, "-schema", path)
	}
}

func TestCompletion_Words(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, line, kind string
		want             []string
	}{
		{name: "AfterHelp", line: "help dlq re", kind: "word", want: []string{"replay", "resume"}},
		{name: "AfterArgumentAndSwitch", line: "dlq edit 1 -yes -pa", kind: "word", want: []string{"-payload"}},
		{name: "TwoDashes", line: "dlq edit --pa", kind: "word", want: []string{"--payload"}},
		{name: "ValueThatLooksLikeAFlag", line: "dlq list -consumer -", kind: "word"},
		{name: "UnknownCommand", line: "dql ", kind: "word"},
		{name: "File", line: "calls resolve -result ", kind: "file"},
		{name: "FileAfterSign", line: "dlq edit -payload=fi", kind: "file"},
		{name: "FileAfterSignInBash", line: "dlq edit -payload = fi", kind: "file"},
		{name: "FileAsArgument", line: "outbox restore -list ", kind: "file"},
		{name: "Folder", line: "outbox purge -archive ", kind: "directory"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			kind, got := completions(t, "", strings.Split(tt.line, " ")...)

			require.Equal(t, tt.kind, kind)
			require.Equal(t, tt.want, got)
		})
	}
}

func TestCompletion_HasNoEffect(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)

	_, got := completions(t, db.URL, "migrate", "down", "-schema", db.Schema, "-to", "0", "-yes", "")

	require.Contains(t, got, "-database")
	require.Contains(t, mustRun(t, db, "dlq", "list", "-json"), "[]")
}

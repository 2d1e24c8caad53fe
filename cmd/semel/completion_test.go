package main_test

import (
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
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
	services.Slow(t)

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

// After -state, the Tab key offered nothing, and the operator had to look up the help.
// It now offers each fixed value, in the forms in which the shells pass the word.
func TestCompletion_Values(t *testing.T) {
	t.Parallel()

	for line, want := range map[string]string{
		"dlq list -state ":            "open replaying resolved discarded all",
		"dlq list --state re":         "replaying resolved",
		"dlq list -state=o":           "-state=open",
		"dlq list -state = o":         "open",
		"dlq list -state =":           "open replaying resolved discarded all",
		"dlq list -state = all -wi":   "-wide",
		"dlq replay -reason too":      "too_large too_old",
		"inbox list -state ":          "ready delayed taken behind parked scheduled all",
		"outbox list -state p":        "pending published",
		"calls list -state u":         "unknown",
		"migrate print -format ":      "sql goose golang-migrate",
		"import -case ":               "upper lower",
		"passwd ann -role ":           "view act",
		"relay -kafka-compression ":   "gzip lz4 none snappy zstd",
		"relay -routing-key ":         "aggregate-id aggregate-type type",
		"relay -kafka-login ":         "plain scram-sha-256 scram-sha-512 oauthbearer",
		"doctor -kafka-login scram-s": "scram-sha-256 scram-sha-512",
	} {
		_, got := completions(t, "", strings.Split(line, " ")...)

		require.Equal(t, strings.Fields(want), got, line)
	}
}

// An operator had to list the consumers and copy a name to pause one. The Tab key now
// offers the names, except those that a shell would interpret.
func TestCompletion_Consumers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newShop(t)
	s.exec(t, `INSERT INTO consumers (id, name) VALUES (1, 'billing'), (2, 'shipping'), (3, 'two words'), (4, '$HOME'), (5, '-yes')`)
	asInBash := regexp.MustCompile(`[=:@]+|[^=:@]+`).FindAllString(s.db.URL, -1)
	tests := []struct {
		name, url   string
		words, want []string
	}{
		{name: "Flag", url: s.db.URL, words: []string{"dlq", "list", "-consumer", ""}, want: []string{"billing", "shipping"}},
		{name: "Argument", url: s.db.URL, words: []string{"consumer", "pause", "-yes", "s"}, want: []string{"shipping"}},
		{name: "SecondArgument", url: s.db.URL, words: []string{"consumer", "retire", "billing", "s"}},
		{name: "DatabaseInTheLine", words: []string{"inbox", "list", "-database", s.db.URL, "-consumer=b"}, want: []string{"-consumer=billing"}},
		{name: "DatabaseInBash", words: slices.Concat([]string{"inbox", "list", "-database"}, asInBash, []string{"-consumer", "b"}), want: []string{"billing"}},
		{name: "UnexpandedVariable", url: s.db.URL, words: []string{"dlq", "list", "-database", "$STAGING", "-consumer", ""}},
		{name: "NoTables", url: s.db.URL, words: []string{"dlq", "list", "-schema", "absent", "-consumer", ""}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			words := slices.Insert(tt.words, 2, "-schema", s.db.Schema)

			// On a busy machine, an attempt can reach the timeout.
			testkit.Await(t, "the shell gets the names", func() bool {
				_, got := completions(t, tt.url, words...)
				return slices.Equal(tt.want, got)
			})
		})
	}
}

func TestCompletion_SilentDatabase(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	silent, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { require.NoError(t, silent.Close()) }()

	// Without a timeout of its own, the program would outlast the limit of the function semel.
	_, got := completions(t, "postgres://ann@"+silent.Addr().String()+"/shop?connect_timeout=600", "dlq", "list", "-consumer", "")

	require.Empty(t, got)
}

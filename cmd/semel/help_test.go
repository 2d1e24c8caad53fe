package main_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

var listedCommand = regexp.MustCompile(`(?m)^  ([a-z][a-z-]*)  +[A-Z]`)

// helpTexts returns the help of all groups and actions by their names, such as "dlq show". The program itself is "".
func helpTexts(t *testing.T) map[string]string {
	t.Helper()
	texts := map[string]string{}
	for paths := []string{""}; len(paths) > 0; paths = paths[1:] {
		r := semel(t, "", append(strings.Fields(paths[0]), "-h")...)
		require.Zero(t, r.code, r.stderr)
		texts[paths[0]] = r.stdout
		for _, name := range subcommands(r.stdout) {
			paths = append(paths, strings.TrimSpace(paths[0]+" "+name))
		}
	}
	require.Contains(t, texts, "inbox run-now")
	return texts
}

// subcommands returns the names that the help of a group lists.
func subcommands(help string) (names []string) {
	if !strings.Contains(help, " COMMAND\n") {
		return nil
	}
	for _, match := range listedCommand.FindAllStringSubmatch(help, -1) {
		names = append(names, match[1])
	}
	return names
}

func TestHelp_ExitCodes(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	codes := regexp.MustCompile(`\nExit codes:\n  0  .+\n  1  (.+)\n  2  (.+)\n`)
	for path, help := range helpTexts(t) {
		found := codes.FindStringSubmatch(help)
		require.NotNil(t, found, "semel %s -h names no exit codes", path)

		refused := semel(t, "", append(strings.Fields(path), "-no-such-flag")...)

		require.Contains(t, []int{1, 2}, refused.code, path)
		require.Contains(t, found[refused.code], "the command line is invalid", path)
		if strings.Contains(help, "without -yes") {
			require.Contains(t, found[1], "-yes is missing", path)
		}
	}
}

// "semel help dlq" printed the help of the program.
func TestHelp_OfACommand(t *testing.T) {
	t.Parallel()

	tests := []struct{ name, line, of string }{
		{name: "Program", line: "help"},
		{name: "Itself", line: "help help"},
		{name: "Group", line: "help dlq", of: "dlq"},
		{name: "Action", line: "help dlq replay", of: "dlq replay"},
		{name: "InGroup", line: "dlq help replay", of: "dlq replay"},
		{name: "AsFlag", line: "--help check", of: "check"},
		{name: "BeforeWholeLine", line: "help dlq discard 1 -yes -by", of: "dlq discard"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			want := semel(t, "", slices.Concat(strings.Fields(tt.of), []string{"-h"})...)

			require.Equal(t, want, semel(t, "", strings.Fields(tt.line)...))
		})
	}

	t.Run("Unknown", func(t *testing.T) {
		t.Parallel()

		r := semel(t, "", "help", "dlq", "lst")

		require.Equal(t, 2, r.code)
		require.Contains(t, r.stderr, `semel dlq has no command "lst"`)
	})
}

// The value -1 only marks a flag as not given. As a default, it would look like a version.
func TestHelp_ShowsNoMarkerAsDefault(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for path, help := range helpTexts(t) {
		require.NotContains(t, help, "(default -1)", "semel %s -h", path)
	}
}

func TestHelp_SuggestsACommand(t *testing.T) {
	t.Parallel()

	for typed, want := range map[string]string{
		"stauts": "semel status", "Doctor": "semel doctor", "dlq lst": "semel dlq list", "migr": "semel migrate",
		"consumers": "semel consumer", "pause": "semel consumer pause", "xyz": "", strings.Repeat("s", 10_000): "",
	} {
		r := semel(t, "", strings.Fields(typed)...)

		_, suggestion, _ := strings.Cut(r.stderr, "Did you mean this?\n  ")
		suggestion, _, _ = strings.Cut(suggestion, "\nRun ")
		require.Equal(t, want, suggestion)
		require.Equal(t, 2, r.code)
	}
}

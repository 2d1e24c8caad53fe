package docs_test

import (
	"go/format"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

const (
	tutorialPage = "docs/start/tutorial.md"

	// These texts of the page are replaced, because they depend on the reader's machine.
	pageDatabase = "postgres://user:password@localhost:5432/shop"
	pageConsole  = "127.0.0.1:8642"
)

var (
	namedTerminal = regexp.MustCompile(`[Tt]erminal (\d)`)
	namedFile     = regexp.MustCompile("`([\\w/]+\\.go)`")
	hunkHeading   = regexp.MustCompile(`(?m)^@@.*\n`)
	killCommand   = regexp.MustCompile(`kill -9 \d+`)
	browserAction = regexp.MustCompile(`(?m)^\d\. .*\*\*.*$`)

	// A server runs until it is stopped. A query changes nothing, so the test may repeat it.
	isServer = regexp.MustCompile(`(go run \.|world serve|semel console.*)\n$`).MatchString
	isQuery  = regexp.MustCompile(`^(psql .* 'SELECT |\./semel dlq list)`).MatchString
)

// The test follows the tutorial as a reader does. It saves and edits the files, types the
// commands into three shells, uses the console's forms, and compares each output.
func TestTutorial(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	if _, err := exec.LookPath("psql"); err != nil {
		services.Missing(t, "psql is not installed")
	}
	r := &reader{home: t.TempDir(), database: newDatabase(t), terminals: map[string]*terminal{}}
	steps := tutorialSteps(r.localize(t, read(t, tutorialPage)))

	for i := 0; i < len(steps); i++ {
		s := steps[i]
		t.Logf("terminal %s, %s block: %.60q", s.terminal, s.language, s.block)
		if actions := browserAction.FindAllString(s.prose, -1); actions != nil {
			useConsole(t, r.console+consoleToken.FindString(r.terminals["1"].output.String()), actions)
		}
		switch {
		case s.language == "go" || s.language == "diff":
			s.edit(t, filepath.Join(r.home, "shop"))
		case s.language == "text":
			r.terminal(t, s.terminal).expect(t, s.block)
		case s.language != "sh":
			t.Fatalf("the test cannot follow a block of the language %q", s.language)
		case isServer(s.block):
			r.prompt(t, s).start(t, s.block)
		case i+1 < len(steps) && steps[i+1].isOutput():
			i++
			r.run(t, s, steps[i].block)
		default:
			r.run(t, s, "")
		}
	}

	require.Empty(t, r.terminals["3"].unread(), "the other services got more than the page shows")
}

// A step is a fenced block of the tutorial, with the prose before it.
type step struct {
	prose, language, block string

	// terminal and file are those that the page has named last.
	terminal, file string
}

func tutorialSteps(page string) []step {
	var steps []step
	var s step
	end := 0
	for _, m := range fences.FindAllStringSubmatchIndex(page, -1) {
		s.prose, s.language, s.block, end = page[end:m[0]], page[m[2]:m[3]], page[m[4]:m[5]], m[1]
		for _, name := range namedTerminal.FindAllStringSubmatch(s.prose, -1) {
			s.terminal = name[1]
		}
		for _, name := range namedFile.FindAllStringSubmatch(s.prose, -1) {
			s.file = name[1]
		}
		steps = append(steps, s)
	}
	return steps
}

// isOutput reports whether the block is the output of the command directly above it.
func (s step) isOutput() bool { return s.language == "text" && strings.TrimSpace(s.prose) == "" }

// edit saves a Go block as the step's file, or applies a diff to that file.
func (s step) edit(t *testing.T, dir string) {
	t.Helper()
	file, source := filepath.Join(dir, s.file), s.block
	if s.language == "diff" {
		before, err := os.ReadFile(file)
		require.NoError(t, err)
		source = applyDiff(t, string(before), s.block)
	}
	formatted, err := format.Source([]byte(source))
	require.NoError(t, err)
	require.Equal(t, string(formatted), source, "%s is not formatted", s.file)
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
	require.NoError(t, os.WriteFile(file, formatted, 0o600))
}

// applyDiff requires that each hunk fits exactly one place, because the page gives no line numbers.
func applyDiff(t *testing.T, source, diff string) string {
	t.Helper()
	for _, hunk := range hunkHeading.Split(diff, -1) {
		var before, after strings.Builder
		for line := range strings.Lines(hunk) {
			if line[0] != '+' {
				before.WriteString(line[1:])
			}
			if line[0] != '-' {
				after.WriteString(line[1:])
			}
		}
		if hunk != "" {
			require.Equal(t, 1, strings.Count(source, "\n"+before.String()), "places that fit:\n%s", hunk)
			source = strings.Replace(source, "\n"+before.String(), "\n"+after.String(), 1)
		}
	}
	return source
}

// A reader is the state of one pass through the tutorial.
type reader struct {
	home, database, console string
	terminals               map[string]*terminal
}

// localize gives the page a private database, free ports and this checkout.
func (r *reader) localize(t *testing.T, page string) string {
	t.Helper()
	var addresses []string
	for len(addresses) < 3 {
		if address := freeAddress(t); !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	r.console = "http://" + addresses[2]

	replacements := []string{
		pageDatabase, `"$TUTORIAL_DATABASE"`, // keeps the password out of the log
		"127.0.0.1:8080", addresses[0],
		"127.0.0.1:8081", addresses[1],
		pageConsole, addresses[2],
		"semel console\n", "semel console -listen " + addresses[2] + "\n",
	}
	for pair := range slices.Chunk(replacements, 2) {
		require.Contains(t, page, pair[0])
	}
	return strings.NewReplacer(replacements...).Replace(useCheckout(t, page))
}

func quote(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// terminal opens a terminal on its first use. Only the first one starts outside the project.
func (r *reader) terminal(t *testing.T, name string) *terminal {
	t.Helper()
	if r.terminals[name] == nil {
		dir := filepath.Join(r.home, "shop")
		if len(r.terminals) == 0 {
			dir = r.home
		}
		r.terminals[name] = openTerminal(t, dir, "TUTORIAL_DATABASE="+r.database)
	}
	return r.terminals[name]
}

// prompt returns the step's terminal when it accepts a command.
func (r *reader) prompt(t *testing.T, s step) *terminal {
	t.Helper()
	term := r.terminal(t, s.terminal)
	if strings.Contains(s.prose, "with Ctrl-C") {
		term.interrupt(t)
	}
	if term.busy {
		term.wait(t)
	}
	return term
}

// run runs commands that end by themselves. If the page shows their output, it must be want.
func (r *reader) run(t *testing.T, s step, want string) {
	t.Helper()
	term := r.prompt(t, s)
	if killCommand.MatchString(s.block) {
		term.run(t, killCommand.FindString(r.terminals["2"].output.String())+"\n")
		r.endLeases(t)
		return
	}
	got := term.run(t, s.block)
	if isQuery(s.block) && !slices.Equal(stableLines(want), got) {
		defer func() { t.Logf("last output:\n%s", strings.Join(got, "\n")) }()
		testkit.Await(t, "the output:\n"+want, func() bool {
			got = term.run(t, s.block)
			return slices.Equal(stableLines(want), got)
		})
	}
	if want != "" {
		require.Equal(t, stableLines(want), got)
	}
}

// endLeases skips the time for which the reader waits after the kill. It skips no more than
// step 6 states: 10 seconds for the message, and a minute for the relay.
func (r *reader) endLeases(t *testing.T) {
	t.Helper()
	db := connect(t, r.database)
	defer db.Close()
	conn, err := db.Acquire(t.Context())
	require.NoError(t, err)
	defer conn.Release()

	// A last statement of the killed process could renew a lease.
	testkit.Await(t, "the end of the shop's sessions", func() bool {
		var open bool
		require.NoError(t, conn.QueryRow(t.Context(), `SELECT EXISTS (SELECT FROM pg_stat_activity
			WHERE datname = current_database() AND backend_type = 'client backend' AND pid <> pg_backend_pid())`).Scan(&open))
		return !open
	})
	_, err = conn.Exec(t.Context(), `
		UPDATE semel.inbox_messages SET ready_at = ready_at - interval '10 seconds';
		UPDATE semel.relays SET alive_until = alive_until - interval '1 minute';
		UPDATE semel.relay_leases SET expires_at = expires_at - interval '1 minute'`)
	require.NoError(t, err)
}

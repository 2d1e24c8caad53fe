package docs_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// prompt precedes each command in the transcripts under testdata.
const prompt = "\n$ "

var (
	heading  = regexp.MustCompile(`(?m)^## (.+)$`)
	readOnly = regexp.MustCompile(`^(semel (status|check|doctor|calls (list|show)|(dlq|inbox|outbox) (list|show|status)|migrate (status|grants))|psql|find)\b`)
)

// Each section's commands run on a database that has its symptom. Their output
// must match the transcript in testdata and contain the page's excerpts.
func TestRunbook(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	if _, err := exec.LookPath("psql"); err != nil {
		services.Missing(t, "psql is not installed")
	}
	bin := t.TempDir()
	out, err := command(t, "", "go", "build", "-o", bin, "./cmd/semel").CombinedOutput()
	require.NoError(t, err, "%s", out)
	page := read(t, "docs/operating/runbook.md")
	titles := slices.DeleteFunc(heading.FindAllStringSubmatch(page, -1), func(title []string) bool {
		return len(blocks(section(t, page, title[1]), "sh")) == 0
	})
	require.Len(t, symptoms, len(titles), "each section with commands needs exactly one symptom")
	if !*update {
		titles = services.Sample(titles, 2) // each needs its own database
	}

	for _, title := range titles {
		t.Run(title[1], func(t *testing.T) {
			t.Parallel()

			require.Contains(t, symptoms, title[1])
			sh := shell{bin: bin, database: newDatabase(t), dir: t.TempDir()}
			symptoms[title[1]](t, setup(t, sh.database))
			text := section(t, page, title[1])

			got := sh.requireTranscript(t, strings.Join(blocks(text, "sh"), ""), "testdata/"+anchor(title[1])+".golden")

			for line := range strings.Lines(strings.Join(blocks(text, "text"), "")) {
				require.Contains(t, got, normalize(line), "the page's excerpt is out of date")
			}
		})
	}
}

// shell runs commands in dir, with bin first on the PATH.
type shell struct{ bin, database, dir string }

// requireTranscript runs a script, compares its transcript with the golden file
// and returns it. It repeats read-only commands, to wait for background workers.
func (sh shell) requireTranscript(t *testing.T, script, golden string) string {
	t.Helper()
	want, err := os.ReadFile(golden)
	timeout := time.Minute
	if *update {
		timeout = 5 * time.Second
	} else {
		require.NoError(t, err)
	}
	expected := strings.Split(string(want), prompt)[1:]

	var transcript strings.Builder
	for i, line := range strings.Split(strings.TrimSpace(script), "\n") {
		var step string
		for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
			step = line + "\n" + normalize(sh.run(t, line))
			if i < len(expected) && step == expected[i] || !readOnly.MatchString(line) || time.Since(began) > timeout {
				break
			}
		}
		transcript.WriteString(prompt + step)
	}
	if *update {
		want = []byte(transcript.String())
		require.NoError(t, os.WriteFile(golden, want, 0o644))
	}
	require.Equal(t, string(want), transcript.String(), "to accept: SEMEL_TESTS=slow go test ./suites/docs -run TestRunbook -update")
	return transcript.String()
}

// run returns the output of a command, followed by its exit status if it failed.
func (sh shell) run(t *testing.T, line string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", line)
	cmd.Dir = sh.dir
	cmd.Env = append(os.Environ(), "DATABASE_URL="+sh.database, "PATH="+sh.bin+":"+os.Getenv("PATH"), "KAFKA_BROKERS=", "AMQP_URL=", "PGTZ=UTC")
	out, err := cmd.CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return string(out) + "exit status " + strconv.Itoa(exit.ExitCode()) + "\n"
	}
	require.NoError(t, err, line)
	return string(out)
}

// varying matches values and column widths that differ between runs.
var varying = []struct {
	pattern     *regexp.Regexp
	replacement string
}{
	{regexp.MustCompile(`20\d\d-\d\d-\d\d[ T]\d\d:\d\d:\d\d(\.\d+)?(Z|\+00)?`), "TIME"},
	{regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}`), "UUID"},
	{regexp.MustCompile(`\b(\d+(\.\d+)?(ms|s|m|h|d))+\b`), "AGE"},
	{regexp.MustCompile(`(an unknown number of|about \d+) events kept`), "N events kept"}, // known once the table was analyzed
	{regexp.MustCompile(`version \d+`), "version N"},
	{regexp.MustCompile(`\d+(\.\d+)? [kM]B`), "SIZE"},
	{regexp.MustCompile(`\S+/\d+ `), "RELAY "}, // host and process
	{regexp.MustCompile(`20\d\d/\d\d/\d\d/`), "DAY/"},
	{regexp.MustCompile(`-{3,}`), "---"},
	{regexp.MustCompile(`[ \t]+`), " "},
	{regexp.MustCompile(`(?m) $`), ""},
}

func normalize(text string) string {
	for _, v := range varying {
		text = v.pattern.ReplaceAllString(text, v.replacement)
	}
	return text
}

package docs_test

import (
	"go/doc"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// Every example has an output, except those that need a RabbitMQ server or a testing.T.
func TestExamples_HaveOutput(t *testing.T) {
	t.Parallel()

	var run, compiled []string
	for _, file := range goFiles(t, func(file string) bool { return isExample(file) && strings.HasSuffix(file, "_test.go") }) {
		parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, file), nil, parser.ParseComments)
		require.NoError(t, err)
		for _, example := range doc.Examples(parsed) {
			name := filepath.Dir(file) + " Example" + example.Name
			if example.Output == "" {
				compiled = append(compiled, name)
				continue
			}
			run = append(run, name)
		}
	}
	require.GreaterOrEqual(t, len(run), 12)
	require.ElementsMatch(t, []string{
		"inbox ExampleInbox_Run_rabbitmq",
		"inbox/inboxtest ExampleCalls",
		"inbox/inboxtest ExampleCheck",
		"inbox/inboxtest ExampleInOrder",
		"transports/rabbitmq ExampleNewPublisher",
		"transports/rabbitmq ExampleNewSource",
		"transports/rabbitmq ExamplePublisherConfig_exchangeOf",
	}, compiled)
}

// An example cannot skip itself, so TestMain must skip it if no database is set.
func TestExamples_SkippedWithoutDatabase(t *testing.T) {
	t.Parallel()
	services.Long(t)

	main := map[string]bool{}
	for _, file := range goFiles(t, func(file string) bool { return strings.HasSuffix(file, "_test.go") }) {
		if strings.Contains(read(t, file), "\tservices.SkipExamples()\n") {
			main[filepath.Dir(file)] = true
		}
	}
	for _, file := range goFiles(t, isExample) {
		if source := read(t, file); strings.Contains(source, "exampledb.Open()") && strings.Contains(source, "\nfunc Example") {
			require.True(t, main[filepath.Dir(file)], "%s opens a database: call services.SkipExamples in TestMain of its package", file)
		}
	}

	output := func(required string, args ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "go", append([]string{"test", "-v", "-count=1", "-run", "^Example", "./dlq"}, args...)...)
		cmd.Dir = root
		cmd.Env = append(os.Environ(), "DATABASE_URL=", "CI=", "SEMEL_SERVICES="+required)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	for _, args := range [][]string{nil, {"-skip", "^TestNone"}} {
		out, err := output("", args...)
		require.NoError(t, err, out)
		require.Contains(t, out, "SKIPPED, PROVES NOTHING: all examples")
		require.Contains(t, out, "DATABASE_URL is not set")
		require.NotContains(t, out, "=== RUN")
	}
	out, err := output("required")
	require.Error(t, err, out)
	require.Contains(t, out, "DATABASE_URL is not set")
}

var (
	copyAdvice = regexp.MustCompile(`(?s)\nCopy .*?\.\s`)
	goLink     = regexp.MustCompile(`\]\(([^)]+\.go)\)`)
)

// A file that imports an internal package does not compile in the reader's module.
func TestExamples_FilesToCopyImportNothingInternal(t *testing.T) {
	t.Parallel()

	toCopy := goFiles(t, func(file string) bool {
		whole := regexp.MustCompile(`^examples/(as2|checkout|edifact|first|integrations)/`).MatchString(file)
		marked := strings.HasPrefix(file, "examples/") && strings.Contains(read(t, file), "// Copy this file")
		return (whole || marked) && (!strings.HasSuffix(file, "_test.go") || strings.HasPrefix(file, "examples/checkout/"))
	})
	for _, readme := range files(t, regexp.MustCompile(`^examples/\w+/README\.md$`).MatchString) {
		for _, link := range goLink.FindAllStringSubmatch(copyAdvice.FindString(read(t, readme)), -1) {
			toCopy = append(toCopy, filepath.Join(filepath.Dir(readme), link[1]))
		}
	}
	require.Subset(t, toCopy, []string{"examples/payments/service.go", "examples/edihub/journal.go"})

	for _, file := range toCopy {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, read(t, file), parser.ImportsOnly)
		require.NoError(t, err)
		for _, imported := range parsed.Imports {
			if strings.Contains(imported.Path.Value, "/internal") {
				t.Errorf("%s is for copying, but imports %s", file, imported.Path.Value)
			}
		}
	}
}

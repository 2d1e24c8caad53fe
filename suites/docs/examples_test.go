package docs_test

import (
	"go/doc"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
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

var (
	copyAdvice = regexp.MustCompile(`(?s)\nCopy .*?\.\s`)
	goLink     = regexp.MustCompile(`\]\(([^)]+\.go)\)`)
)

// A file that imports an internal package does not compile in the reader's module.
func TestExamples_FilesToCopyImportNothingInternal(t *testing.T) {
	t.Parallel()

	toCopy := goFiles(t, func(file string) bool {
		whole := regexp.MustCompile(`^examples/(adopting|as2|checkout|edifact|first|integrations)/`).MatchString(file)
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

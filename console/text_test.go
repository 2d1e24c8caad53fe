package console_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// A consumer called usage read as prose: "Fix usage or correct the payloads". Most sentences
// appear only in a rare state, so this test reads the templates. Tables and lists need no quotes.
func TestTemplates_QuoteConsumers(t *testing.T) {
	t.Parallel()

	listed := regexp.MustCompile(`<t[dh][ >].*</t[dh]>|<dt>.*?</dt>|<span class="sr">.*?</span>|="[^"]*"`)
	bare := regexp.MustCompile(`\{\{(name )?([$.\w]*\.Consumer|\$c\.Name)\}\}`)
	paths, err := filepath.Glob("templates/*.html")
	require.NoError(t, err)
	require.NotEmpty(t, paths)

	for _, path := range paths {
		template, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Empty(t, bare.FindAllString(listed.ReplaceAllString(string(template), ""), -1), "%s: use the function quoted", path)
	}
}

package docs_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

const variablesPage = "docs/contributing/variables.md"

// variableName does not match a prefix that ends with an underscore.
var variableName = regexp.MustCompile(`\bSEMEL_[A-Z0-9_]*[A-Z0-9]\b`)

// Contributors look up every environment variable on one page. That page has a row for each variable
// that the code or the manual names, and for none that the code has stopped using.
func TestVariables_AreOnOnePage(t *testing.T) {
	t.Parallel()

	var listed []string
	for _, row := range tableRows(read(t, variablesPage)) {
		listed = append(listed, variableName.FindAllString(row[0], -1)...)
	}

	// The changelog must be able to name a variable that was removed.
	isSearched := regexp.MustCompile(`\.(go|sh|env|txt|ya?ml|md)$|^Makefile$`).MatchString
	searched := files(t, func(path string) bool { return isSearched(path) && path != "CHANGELOG.md" })
	usedInCode := map[string]bool{}
	for _, file := range append(searched, ".ci/run", ".github/workflows/ci.yml") { // files skips hidden folders
		for _, name := range variableName.FindAllString(read(t, file), -1) {
			if !slices.Contains(listed, name) {
				t.Errorf("%s names %s, which %s does not list", file, name, variablesPage)
			}
			if !strings.HasSuffix(file, ".md") {
				usedInCode[name] = true
			}
		}
	}
	for _, name := range listed {
		if !usedInCode[name] {
			t.Errorf("%s lists %s, which no code uses", variablesPage, name)
		}
	}
}

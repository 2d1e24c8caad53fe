package docs_test

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	relativeLink = regexp.MustCompile(`\]\(([^):#]*)(?:#([^)]+))?\)`)
	pageMention  = regexp.MustCompile(`\bdocs/[\w/-]+\.md\b`)
	anyHeading   = regexp.MustCompile(`(?m)^#+ (.+)$`)
	punctuation  = regexp.MustCompile(`[^\w -]`)
)

func TestLinks_Resolve(t *testing.T) {
	t.Parallel()

	for _, page := range files(t, func(file string) bool { return path.Ext(file) == ".md" }) {
		for _, m := range relativeLink.FindAllStringSubmatch(fences.ReplaceAllString(read(t, page), ""), -1) {
			target := page
			if m[1] != "" {
				target = path.Join(path.Dir(page), m[1])
			}
			if !exists(target) || m[2] != "" && !slices.Contains(anchors(read(t, target)), m[2]) {
				t.Errorf("%s: broken link %s", page, m[0][1:])
			}
		}
	}
}

func TestLinks_MentionsInCode(t *testing.T) {
	t.Parallel()

	isCode := regexp.MustCompile(`\.(go|sql|sh|yml)$|^Makefile$`).MatchString
	for _, file := range files(t, isCode) {
		for _, page := range pageMention.FindAllString(read(t, file), -1) {
			if !exists(page) {
				t.Errorf("%s mentions %s, which does not exist", file, page)
			}
		}
	}
}

func TestLinks_IndexListsEveryPage(t *testing.T) {
	t.Parallel()

	var listed []string
	for _, m := range relativeLink.FindAllStringSubmatch(read(t, indexPage), -1) {
		listed = append(listed, path.Join(path.Dir(indexPage), m[1]))
	}
	for _, page := range documents(t) {
		if path.Base(page) != "README.md" && !slices.Contains(listed, page) {
			t.Errorf("%s does not list %s", indexPage, page)
		}
	}
	require.Contains(t, read(t, "README.md"), "]("+indexPage+")")
}

func exists(file string) bool {
	_, err := os.Stat(filepath.Join(root, file))
	return err == nil
}

func anchors(page string) []string {
	var found []string
	for _, m := range anyHeading.FindAllStringSubmatch(fences.ReplaceAllString(page, ""), -1) {
		found = append(found, anchor(m[1]))
	}
	return found
}

// anchor returns the fragment that GitHub derives from a heading.
func anchor(title string) string {
	return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
}

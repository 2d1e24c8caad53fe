package sqlfiles_test

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A wrong name would panic only when its statement runs.
func TestNames(t *testing.T) {
	t.Parallel()

	module, call := os.DirFS("../../.."), regexp.MustCompile(`\bsql\(([^)]*)\)`)
	var used, present []string
	require.NoError(t, fs.WalkDir(module, ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && path != "." && strings.HasPrefix(entry.Name(), "."):
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		text, err := fs.ReadFile(module, path)
		require.NoError(t, err)
		folder := strings.TrimSuffix(path, entry.Name()) + "queries/"
		for _, match := range call.FindAllStringSubmatch(string(text), -1) {
			if strings.HasPrefix(match[1], "name") { // a method sql, which passes its argument on
				continue
			}
			name, err := strconv.Unquote(match[1])
			require.NoError(t, err, "%s: %s needs a literal name", path, match[0])
			used = append(used, folder+name+".sql")
		}
		if strings.Contains(string(text), "sqlfiles.Load(") {
			files, err := fs.Glob(module, folder+"*")
			require.NoError(t, err)
			present = append(present, files...)
		}
		return nil
	}))

	slices.Sort(used)
	slices.Sort(present)
	require.NotEmpty(t, used)
	require.Equal(t, slices.Compact(present), slices.Compact(used), "expected: the files; actual: the names in the code")
}

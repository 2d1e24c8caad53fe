// Package publicdata gives tests the sample payloads of other projects, which
// are not part of this repository. docs/contributing/ci.md lists the files.
//
// They only add to the made-up payloads with which the same tests always run.
package publicdata

import (
	"os"
	"path/filepath"
	"testing"
)

// Variable holds the absolute path of the folder with the payloads.
const Variable = "SEMEL_TEST_DATA"

// Available reports whether [Variable] is set.
func Available() bool { return os.Getenv(Variable) != "" }

// Read returns the content of a file in the folder. It skips the test if
// [Variable] is not set, also in CI. It fails the test if the file is absent.
func Read(tb testing.TB, name string) []byte {
	tb.Helper()
	if !Available() {
		tb.Skipf("%s is not set, so the public payload %s is not tested", Variable, name)
	}
	folder := os.Getenv(Variable)
	if !filepath.IsAbs(folder) {
		tb.Fatalf("%s is %q: use an absolute path, because each test runs in the folder of its package", Variable, folder)
	}
	content, err := os.ReadFile(filepath.Join(folder, filepath.FromSlash(name)))
	if err != nil {
		tb.Fatalf("read a public payload from %s: %v", Variable, err)
	}
	return content
}

//go:build !unix

package embedded

import (
	"errors"
	"io/fs"
	"os/exec"
)

// These stubs of the functions for Unix let the package compile on other systems, such as Windows.
// No server starts there, so tests need DATABASE_URL.

func asServerUser(*exec.Cmd) {}

func terminateGroup(*exec.Cmd) {}

func makeServerFolder() (string, error) {
	return "", errors.New("the embedded server needs a Unix system")
}

func isOwn(fs.FileInfo) bool { return false }

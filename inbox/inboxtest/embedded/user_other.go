//go:build !unix

package embedded

import (
	"errors"
	"io/fs"
	"os/exec"
)

func asServerUser(*exec.Cmd) {}

func terminateGroup(*exec.Cmd) {}

func makeServerFolder() (string, error) {
	return "", errors.New("the embedded server needs a Unix system")
}

func isOwn(fs.FileInfo) bool { return false }

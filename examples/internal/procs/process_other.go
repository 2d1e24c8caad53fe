//go:build !linux

package procs

import (
	"os"
	"os/exec"
)

func self() (string, error) { return os.Executable() }

// killWithParent does nothing on this platform. A child exits when its standard
// input closes.
func killWithParent(*exec.Cmd) {}

// freeze does nothing on this platform, so a transaction may finish just before
// the process is killed.
func freeze(*os.Process) error { return nil }
func thaw(*os.Process) error   { return nil }

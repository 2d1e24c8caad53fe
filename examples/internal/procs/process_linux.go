package procs

import (
	"os"
	"os/exec"
	"syscall"
)

// self returns a path to this program that works even if the binary is deleted
// or its folder is inaccessible.
func self() (string, error) { return "/proc/self/exe", nil }

// killWithParent makes the kernel kill cmd when the thread that started it
// exits.
func killWithParent(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}

func freeze(p *os.Process) error { return p.Signal(syscall.SIGSTOP) }
func thaw(p *os.Process) error   { return p.Signal(syscall.SIGCONT) }

//go:build unix

package embedded

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// unprivilegedID is the server's user and group under root, which PostgreSQL refuses.
const unprivilegedID = 65534

// asServerUser lets cmd run as the server's user, without the caller's PG variables and locale.
func asServerUser(cmd *exec.Cmd) {
	cmd.Dir = "/"
	cmd.Env = []string{"PATH=/usr/bin:/bin:" + os.Getenv("PATH"), "LC_ALL=C", "TZ=UTC"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C must not prevent the cleanup
	if os.Geteuid() == 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: unprivilegedID, Gid: unprivilegedID}
		return
	}
	nameTheUser(cmd.SysProcAttr)
}

// terminateGroup signals a command of [asServerUser] and its children.
func terminateGroup(cmd *exec.Cmd) { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }

// makeServerFolder returns a new temporary folder that belongs to the server's user.
func makeServerFolder() (string, error) {
	if os.Geteuid() != 0 {
		parent, err := filepath.Abs(os.TempDir()) // the supervisor removes the folder from within
		if err != nil {
			return "", err
		}
		return os.MkdirTemp(parent, "semel-postgres-")
	}
	dir, err := os.MkdirTemp("/tmp", "semel-postgres-") // root's TMPDIR may be closed to the server's user
	if err != nil {
		return "", err
	}
	return dir, os.Chown(dir, unprivilegedID, unprivilegedID)
}

// isOwn reports whether a file belongs to the user of this process.
func isOwn(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == os.Geteuid()
}

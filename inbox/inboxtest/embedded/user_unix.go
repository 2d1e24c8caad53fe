//go:build unix

package embedded

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// unprivilegedID is the server's user and group if this process runs as root, because PostgreSQL refuses
// to run as root. It is the usual id of "nobody".
const unprivilegedID = 65534

// asServerUser lets cmd run as the server's user, without the caller's PG variables and locale.
func asServerUser(cmd *exec.Cmd) {
	cmd.Dir = "/"
	cmd.Env = []string{"PATH=/usr/bin:/bin:" + os.Getenv("PATH"), "LC_ALL=C", "TZ=UTC"}
	// In a process group of its own, the command gets no Ctrl-C, which must not prevent the cleanup.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if os.Geteuid() == 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: unprivilegedID, Gid: unprivilegedID}
		return
	}
	nameTheUser(cmd.SysProcAttr) // initdb refuses a user id without a name, which many containers have
}

// terminateGroup signals a command of [asServerUser] and its children.
func terminateGroup(cmd *exec.Cmd) { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }

// makeServerFolder returns a new temporary folder that belongs to the server's user.
func makeServerFolder() (string, error) {
	if os.Geteuid() != 0 {
		// The path must be absolute. The shell script that owns the server ([supervisor]) removes the folder
		// while that folder is the script's working directory.
		parent, err := filepath.Abs(os.TempDir())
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

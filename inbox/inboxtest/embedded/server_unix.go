//go:build unix

package embedded

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
)

// supervisor runs the binaries of $1 in the folder $2 until its standard input
// closes. The kernel closes that pipe however the test process ends.
const supervisor = `
trap '' PIPE
if "$1/initdb" -D data -U semel -A trust -E UTF8 --locale=C --no-sync >log 2>&1 &&
	"$1/pg_ctl" -D data -o "-F -h '' -k $2 -p 5432 -N 300" start >>log 2>&1
then
	echo ready
	read -r line
else
	cat log >&2
fi
"$1/pg_ctl" -D data -m immediate stop >>log 2>&1
rm -rf "$2"
`

const unprivilegedID = 65534

func start(bin string) (url string, stop func(), err error) {
	dir, err := os.MkdirTemp("/tmp", "semel-inboxtest-") // TMPDIR can be too long for a socket path
	if err != nil {
		return "", nil, err
	}
	defer func() {
		if err != nil {
			_ = os.RemoveAll(dir)
		}
	}()
	var log strings.Builder
	cmd := exec.Command("/bin/sh", "-c", supervisor, "sh", bin, dir)
	cmd.Dir, cmd.Stderr = dir, &log
	cmd.Env = []string{"PATH=/usr/bin:/bin:" + os.Getenv("PATH"), "LC_ALL=C", "TZ=UTC"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C must not prevent the cleanup
	if os.Geteuid() == 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: unprivilegedID, Gid: unprivilegedID}
		if err := os.Chown(dir, unprivilegedID, unprivilegedID); err != nil {
			return "", nil, err
		}
	}
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return "", nil, err
	}
	if err := cmd.Start(); err != nil {
		return "", nil, err
	}
	stop = func() {
		_ = in.Close()
		_ = cmd.Wait()
	}
	if !bufio.NewScanner(out).Scan() {
		stop()
		return "", nil, fmt.Errorf("the server exited:\n%s", &log)
	}
	return "postgres://semel@/postgres?sslmode=disable&port=5432&host=" + dir, stop, nil
}

package embedded

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
)

// nameTheUser prepares a command for a user id without a name, as in many containers. initdb refuses to run
// as such a user. So the command gets a Linux user namespace, in which its user appears as
// [unprivilegedID], the usual id of "nobody".
func nameTheUser(attributes *syscall.SysProcAttr) {
	// The program id fails for a user without a name. Package os/user cannot replace it: without cgo, it
	// misses the names of a directory service, and trusts $USER.
	var unnamed *exec.ExitError
	if err := exec.Command("id", "-un").Run(); !errors.As(err, &unnamed) {
		return
	}
	attributes.Cloneflags = syscall.CLONE_NEWUSER
	attributes.UidMappings = []syscall.SysProcIDMap{{ContainerID: unprivilegedID, HostID: os.Geteuid(), Size: 1}}
	attributes.GidMappings = []syscall.SysProcIDMap{{ContainerID: unprivilegedID, HostID: os.Getegid(), Size: 1}}
}

package embedded

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
)

// nameTheUser maps a user id without a name, as in many containers, to one that has a name.
// initdb refuses to run without one.
func nameTheUser(attributes *syscall.SysProcAttr) {
	// Without cgo, package os/user misses the names of a directory service, and trusts $USER.
	var unnamed *exec.ExitError
	if err := exec.Command("id", "-un").Run(); !errors.As(err, &unnamed) {
		return
	}
	attributes.Cloneflags = syscall.CLONE_NEWUSER
	attributes.UidMappings = []syscall.SysProcIDMap{{ContainerID: unprivilegedID, HostID: os.Geteuid(), Size: 1}}
	attributes.GidMappings = []syscall.SysProcIDMap{{ContainerID: unprivilegedID, HostID: os.Getegid(), Size: 1}}
}

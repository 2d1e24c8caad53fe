//go:build unix && !linux

package embedded

import "syscall"

// nameTheUser does nothing here. On Linux it uses a user namespace to give a nameless user the name that
// initdb needs, and other systems have no such namespaces.
func nameTheUser(*syscall.SysProcAttr) {}

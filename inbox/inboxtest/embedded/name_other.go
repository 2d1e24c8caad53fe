//go:build unix && !linux

package embedded

import "syscall"

// nameTheUser does nothing, because only Linux has user namespaces.
func nameTheUser(*syscall.SysProcAttr) {}

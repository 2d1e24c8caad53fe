package main

import (
	"fmt"
	"syscall"
	"unsafe"
)

// dieAfterBytes makes the kernel kill this process with SIGXFSZ when a file
// grows beyond the given size. An external kill is too imprecise, because the
// write takes less than a millisecond. Call undo if nothing was written.
func dieAfterBytes(bytes int) (undo func(), err error) {
	var before syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_FSIZE, &before); err != nil {
		return nil, fmt.Errorf("read the file size limit: %w", err)
	}
	var defaultAction [4]uint64 // a zero struct sigaction replaces Go's handler with the default action
	_, _, errno := syscall.RawSyscall6(syscall.SYS_RT_SIGACTION, uintptr(syscall.SIGXFSZ), uintptr(unsafe.Pointer(&defaultAction)), 0, 8, 0, 0)
	if errno != 0 {
		return nil, fmt.Errorf("restore the default action of SIGXFSZ: %w", errno)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_CORE, &syscall.Rlimit{}); err != nil {
		return nil, fmt.Errorf("disable core dumps: %w", err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: uint64(bytes), Max: before.Max}); err != nil {
		return nil, fmt.Errorf("set the file size limit: %w", err)
	}
	return func() { _ = syscall.Setrlimit(syscall.RLIMIT_FSIZE, &before) }, nil
}

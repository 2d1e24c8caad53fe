package main

import (
	"os"
	"runtime"
	"syscall"
)

// stopHere stops the process, beginning with this thread. Otherwise this thread
// could continue before the signal takes effect.
func stopHere() {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	_, _, _ = syscall.RawSyscall(syscall.SYS_TGKILL, uintptr(os.Getpid()), uintptr(syscall.Gettid()), uintptr(syscall.SIGSTOP))
}

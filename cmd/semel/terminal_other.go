//go:build !(linux || darwin || freebsd)

package main

import "os"

// terminalColumns reports whether f is a terminal. The number of columns is unknown on this system.
func terminalColumns(f *os.File) (columns int, isTerminal bool) {
	info, err := f.Stat()
	return 0, err == nil && info.Mode()&os.ModeCharDevice != 0
}

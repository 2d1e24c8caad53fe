//go:build !linux

package main

import "errors"

// dieAfterBytes is only supported on Linux.
func dieAfterBytes(int) (undo func(), err error) {
	return nil, errors.New("the point mid-write requires Linux: choose other points")
}

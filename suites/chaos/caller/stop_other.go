//go:build !linux

package main

import "log"

// stopHere needs a signal to one thread, which only Linux offers.
func stopHere() { log.Fatal("stopping a caller requires Linux: choose other points") }

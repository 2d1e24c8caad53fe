package inbox_test

import "time"

// The timeout and polling interval for awaiting a state.
const (
	deadline = 20 * time.Second
	tick     = 5 * time.Millisecond
)

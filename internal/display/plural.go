package display

import "fmt"

// This file formats counts for errors and command output.

// Count returns n with a regular noun: "1 event", "2 events".
func Count[N int | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

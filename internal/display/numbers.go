package display

import "fmt"

// Count returns n with a regular noun: "1 event", "2 events".
func Count[N int | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Bytes formats a number of bytes, truncated to kB, MB or GB. It uses MB and GB only from 10 of them.
func Bytes(bytes int64) string {
	const kB, MB, GB = 1 << 10, 1 << 20, 1 << 30
	switch {
	case bytes >= 10*GB:
		return fmt.Sprintf("%d GB", bytes/GB)
	case bytes >= 10*MB:
		return fmt.Sprintf("%d MB", bytes/MB)
	}
	return fmt.Sprintf("%d kB", bytes/kB)
}

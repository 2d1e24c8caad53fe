package producers

import (
	"encoding/hex"
	"strings"
	"time"
)

// Timer is the Origin.Transport of a timer's message, as the inbox's statements write it.
const Timer = "timer"

// TimerID returns the id of one of the timers of a name. It is stored, so its form must not change.
func TimerID(name string, suffix [8]byte) string {
	return name + "#" + hex.EncodeToString(suffix[:])
}

// TimerName returns the name in a result of [TimerID], or "" for an id of another form.
func TimerName(id string) string {
	const digits = 16
	end := len(id) - digits - 1
	if end < 0 || id[end] != '#' || strings.Trim(id[end+1:], "0123456789abcdef") != "" {
		return ""
	}
	return id[:end]
}

// TimerAlias returns the arguments of dedup.HashID for the record that leads from a name to its
// latest timer. No message can have that id. It is stored, so its form must not change.
func TimerAlias(name string) [][]byte { return [][]byte{[]byte("timer name"), []byte(name)} }

// Clock is the name and the type of the timer that starts the runs of a consumer's schedule. It is stored.
const Clock = "semel.schedule"

// RunID returns the id of the run of a schedule whose period ends at to. It is stored.
func RunID(consumer string, to time.Time) string {
	return consumer + "@" + to.UTC().Format(time.RFC3339Nano)
}

// IsRunID reports whether id is a result of [RunID].
func IsRunID(consumer, id string) bool {
	to, found := strings.CutPrefix(id, consumer+"@")
	_, err := time.Parse(time.RFC3339Nano, to)
	return found && err == nil
}

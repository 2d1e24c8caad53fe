package producers

import (
	"encoding/hex"
	"strings"
	"time"
)

// A timer is a message that a consumer handles later. This file has the names and ids of timers, which the
// inbox and the operators' tools share. The database stores all of them, so their forms must not change.

// Timer is the Origin.Transport of a timer's message, as the inbox's statements write it.
const Timer = "timer"

// TimerID returns the message id of a named timer. A name can be used again for a later timer, and the
// suffix tells those timers apart.
func TimerID(name string, suffix [8]byte) string {
	return name + "#" + hex.EncodeToString(suffix[:])
}

// TimerName returns the name in a result of [TimerID], or "" for an id of another form.
func TimerName(id string) string {
	const digits = 16 // the suffix of 8 bytes, in hexadecimal
	end := len(id) - digits - 1
	if end < 0 || id[end] != '#' || strings.Trim(id[end+1:], "0123456789abcdef") != "" {
		return ""
	}
	return id[:end]
}

// TimerAlias returns the arguments of dedup.HashID for the record that leads from a name to its
// latest timer. No message can have the id of that record.
func TimerAlias(name string) [][]byte { return [][]byte{[]byte("timer name"), []byte(name)} }

// Clock is the name and the type of the timer that starts the runs of a consumer's schedule (a cron job).
const Clock = "semel.schedule"

// RunID returns the message id of one run of a schedule. The period of that run ends at the time to.
func RunID(consumer string, to time.Time) string {
	return consumer + "@" + to.UTC().Format(time.RFC3339Nano)
}

// IsRunID reports whether id is a result of [RunID].
func IsRunID(consumer, id string) bool {
	to, found := strings.CutPrefix(id, consumer+"@")
	_, err := time.Parse(time.RFC3339Nano, to)
	return found && err == nil
}

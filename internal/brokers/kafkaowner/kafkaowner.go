// Package kafkaowner writes and reads the consumer's name in the metadata of a Kafka
// offset commit. The name is kept in Kafka because the consumers that share a group
// by mistake may have different databases.
package kafkaowner

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
)

// Running is the state of a partition's owner, the process that reads the partition. The owner writes this
// state into the metadata of its commits until it has finished its work on that partition.
const Running = "semel running"

const namePrefix = Running + " consumer="

// Format returns the metadata of a commit. It adds the consumer's name only to the state [Running]. A source
// warns if it finds another consumer's name in its group, and a consumer that has left the group must not
// cause that warning.
func Format(state, consumer string) string {
	if state != Running || consumer == "" {
		return state
	}
	return namePrefix + consumer
}

// Parse reverses [Format]. It returns any other metadata as the state.
func Parse(metadata string) (state, consumer string) {
	if name, ok := strings.CutPrefix(metadata, namePrefix); ok {
		return Running, name
	}
	return metadata, ""
}

// Consumers returns the distinct names in the commits of one topic, sorted.
func Consumers(commits map[int32]kadm.OffsetResponse) []string {
	var names []string
	for _, commit := range commits {
		if _, name := Parse(commit.Metadata); name != "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

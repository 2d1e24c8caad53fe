// Package buckets keeps the share of a Kafka topic that one database among several owns (ADR 28).
//
// A user's function puts each message into one of a fixed number of buckets. A consumer owns a
// [Range] of them in each database, and reads the topic with a group that is named after that range.
package buckets

import (
	"errors"
	"fmt"
	"strings"
)

// MaxCount is the highest number of buckets.
const MaxCount = 1 << 16

// textFormat is the form in which operators read and write a range.
const textFormat = "%d-%d/%d"

// Range holds the buckets from First to Last, of Count in all. The zero value belongs to a
// consumer without buckets, which takes every message.
type Range struct{ First, Last, Count int }

// Parse reads a valid range in the form 0-31/64.
func Parse(text string) (r Range, err error) {
	_, err = fmt.Sscanf(text, textFormat, &r.First, &r.Last, &r.Count)
	if err != nil || r.String() != text {
		return Range{}, errors.New("expected the first bucket, the last one and the number of all, as in 0-31/64")
	}
	return r, r.Validate()
}

// Validate returns an error unless r holds at least one bucket.
func (r Range) Validate() error {
	switch {
	case r.Count < 1 || r.Count > MaxCount:
		return fmt.Errorf("the count is %d: it must be from 1 to %d", r.Count, MaxCount)
	case r.First < 0 || r.Last < r.First || r.Last >= r.Count:
		return fmt.Errorf("the first bucket is %d and the last is %d: they must be in order, and from 0 to %d", r.First, r.Last, r.Count-1)
	}
	return nil
}

// IsZero reports whether r belongs to a consumer without buckets.
func (r Range) IsZero() bool { return r == Range{} }

// Has reports whether a bucket lies in r.
func (r Range) Has(bucket int) bool { return bucket >= r.First && bucket <= r.Last }

// Of returns r, or all of count buckets if r is zero.
func (r Range) Of(count int) Range {
	if r.IsZero() {
		return Range{Last: count - 1, Count: count}
	}
	return r
}

// String returns the form that [Parse] reads, or "none".
func (r Range) String() string {
	if r.IsZero() {
		return "none"
	}
	return fmt.Sprintf(textFormat, r.First, r.Last, r.Count)
}

// Group returns the name of the Kafka group that reads r, which is the configured name plus the range.
// A group's offset says only that the earlier records of its own range are settled. So no other range
// may ever use that group. The result is stored, so its form must not change.
func (r Range) Group(configured string) string {
	if r.IsZero() {
		return configured
	}
	return fmt.Sprintf("%s.%d-%dof%d", configured, r.First, r.Last, r.Count)
}

// Configured reverses [Range.Group]. It returns false for the group of another range.
func (r Range) Configured(group string) (configured string, ok bool) {
	return strings.CutSuffix(group, r.Group("")) // for an empty name, Group returns only the suffix of r
}

// Overlaps reports whether a message may belong to both ranges. The zero range has all messages. Ranges
// with different counts cannot be compared, so they count as overlapping.
func (r Range) Overlaps(other Range) bool {
	return r.Count != other.Count || r.First <= other.Last && other.First <= r.Last
}

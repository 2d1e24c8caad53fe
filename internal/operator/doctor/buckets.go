package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/semel-go/semel/internal/tables/buckets"
)

// Several databases can share a Kafka topic. Each message belongs to one bucket, and each database owns a
// range of buckets: see package buckets. A bucket without an owner is never handled, and one with two
// owners may be handled twice. This file finds both.

// BucketCheck is the name of the findings of [Buckets].
const BucketCheck = "buckets"

// Owner is one of the databases that share a topic.
type Owner struct {
	// Name identifies the database for an operator.
	Name string

	// Ranges has the range of each Kafka consumer in this database, from [buckets.Store.List].
	Ranges map[string]buckets.Range
}

// Buckets reports the buckets that have no owner, or several. It examines the named consumer,
// or all if the name is empty. If no consumer has buckets, there is no finding.
func Buckets(owners []Owner, consumer string) []Finding {
	// counts has the total number of buckets for each consumer. It is 0 for a consumer without buckets.
	counts, hasBuckets := make(map[string]int), false
	for _, o := range owners {
		for name, r := range o.Ranges {
			hasBuckets = hasBuckets || !r.IsZero()
			if consumer == "" || consumer == name {
				counts[name] = max(counts[name], r.Count)
			}
		}
	}
	var findings []Finding
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		switch {
		case counts[name] > 0:
			findings = append(findings, coverage(owners, name, counts[name])...)
		case hasBuckets:
			findings = append(findings, unsplit(owners, name))
		}
	}
	return findings
}

// unsplit examines a consumer without buckets, which a split may have left out. It only warns,
// because each database may need all messages, such as those of a price list.
func unsplit(owners []Owner, consumer string) Finding {
	var names []string
	for _, o := range owners {
		if _, reads := o.Ranges[consumer]; reads {
			names = append(names, o.Name)
		}
	}
	f := Finding{Check: BucketCheck, Consumer: consumer, Level: OK, Found: "it reads Kafka without buckets, in " + strings.Join(names, " and ")}
	switch {
	case len(names) > 1:
		f.Level = Warning
		f.Why = "if the databases share a consumer group, each misses some messages; with separate groups, each message is processed in both"
		f.Do = "unless each database needs all its messages, stop it and run semel consumer split for it, or retire it in all databases but one"
	case len(owners) == 1:
		f.Level = NotChecked
		f.Why = "other consumers have buckets, so a split may have left this one in two databases"
		f.Do = "name each of the other databases with -other-database"
	}
	return f
}

// coverage checks that each bucket of a consumer has exactly one owner. count is the number of buckets. A
// database in which the consumer reads Kafka without buckets owns them all.
func coverage(owners []Owner, consumer string, count int) []Finding {
	f := Finding{Check: BucketCheck, Consumer: consumer, Level: Problem}
	ownersOf := make([][]string, count)
	for _, o := range owners {
		r, ok := o.Ranges[consumer]
		if !ok {
			continue
		}
		r = r.Of(count)
		if r.Count != count {
			f.Found = fmt.Sprintf("%s owns %s, but another database counts %d buckets", o.Name, r, count)
			f.Why = "a message may belong to no database, or to two"
			f.Do = "stop the consumer in the database that has the wrong count, and check its effects"
			return []Finding{f}
		}
		for bucket := r.First; bucket <= r.Last; bucket++ {
			ownersOf[bucket] = append(ownersOf[bucket], o.Name)
		}
	}
	var findings []Finding
	// Adjacent buckets with the same owners share one finding.
	for first, last := 0, 0; last < count; last++ {
		if last+1 < count && slices.Equal(ownersOf[last+1], ownersOf[first]) {
			continue
		}
		if names := ownersOf[first]; len(names) != 1 {
			findings = append(findings, misowned(f, buckets.Range{First: first, Last: last, Count: count}, names, len(owners)))
		}
		first = last + 1
	}
	if len(findings) > 0 {
		return findings
	}
	f.Level, f.Found = OK, fmt.Sprintf("each of the %d message buckets is owned by exactly one database", count)
	return []Finding{f}
}

// misowned completes f for a range that has no owner, or several. names lists its owners, and databases is
// the number of databases that the doctor has examined.
func misowned(f Finding, r buckets.Range, names []string, databases int) Finding {
	f.Object = r.String()
	switch {
	case len(names) > 1:
		f.Found = "these buckets have several owners: " + strings.Join(names, " and ")
		f.Why = "their messages are processed twice, or each owner misses some"
		f.Do = "stop the consumer in all owners but one; if semel consumer split was interrupted, repeat it"
	case databases == 1:
		f.Level, f.Found = NotChecked, "these buckets belong to other databases"
		f.Why = "a bucket may have no owner, or two"
		f.Do = "name each of the other databases with -other-database"
	default:
		f.Found = "none of the given databases owns these buckets"
		f.Why = "no consumer handles their messages, and Kafka deletes them after its retention"
		f.Do = "add the missing -other-database, or start the consumer with this range on a new database"
	}
	return f
}

// Package sampling notices that a database has lost messages which this process has
// acknowledged. It serves the sources that cannot read such messages again, such as RabbitMQ and webhooks.
//
// A sample is an acknowledged message that the process remembers. When another server answers, as after a
// failover, the process looks there for the records of its samples. A server loses only the end of its
// write-ahead log. So if a record has survived, so has every commit that ended before its transaction began.
// A few samples therefore stand for all messages: the last ones reveal a loss, and older ones show when it
// began.
package sampling

import (
	"slices"
	"time"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/postgres/durable"
)

// Sample is a message whose record this process has committed.
type Sample struct {
	ID dedup.ID

	// Server is the last server that is known to have the record.
	Server durable.Server

	// The record's transaction ran between Began and Ended.
	Began, Ended time.Time

	// Sent is the earliest known time of the message, such as the time of its event. After a loss, it dates the
	// span of messages that the sender must send again. When [list.thin] drops a sample, the next sample
	// takes the earlier of their two times.
	Sent time.Time
}

const (
	// spare is the least number of samples that are added between two calls of [list.thin].
	spare = 256

	// density bounds the gap between two samples to this fraction of their age. A day of
	// messages then leaves about 150 samples.
	density = 8
)

// list holds samples in the order of their ends. The zero value is empty.
type list struct {
	samples []Sample

	// thinned is the length after the last thinning.
	thinned int

	// mixed reports that the samples are of several servers.
	mixed bool
}

func (l *list) add(w Sample) {
	l.samples = append(l.samples, w)
	l.mixed = l.mixed || !w.Server.Is(l.samples[0].Server)
	if len(l.samples) > 2*l.thinned+spare {
		l.thin()
	}
}

// thin drops the samples that are close to an older one.
//
// Workers commit in one order and report in another. A sample certainly precedes another in the write-ahead
// log only if it ended before the other began. So thin keeps each sample that ended after the latest
// beginning, because any of them may be the last in that log. It also keeps the last sample of each server.
func (l *list) thin() {
	all := l.samples
	now := all[len(all)-1].Ended

	// proven is the latest beginning. A sample that ended before it is certainly not the last in the log.
	proven := slices.MaxFunc(all, func(a, b Sample) int { return a.Began.Compare(b.Began) }).Began
	kept := all[:1]
	for i := 1; i < len(all); i++ {
		w := all[i]
		isClose := w.Ended.Sub(kept[len(kept)-1].Ended) < now.Sub(w.Ended)/density

		// The last sample has the age 0, and so is never close. The index i+1 therefore stays in range.
		if isClose && w.Ended.Before(proven) && w.Server.Is(all[i+1].Server) {
			all[i+1].Sent = earlier(all[i+1].Sent, w.Sent)
			continue
		}
		kept = append(kept, w)
	}
	l.samples, l.thinned = kept, len(kept)
}

// moveTo updates the list after a check on server. A sample whose record is in e now belongs to that server.
// The missing ones are forgotten, so that a loss is reported once. Samples that ended after the time
// checked were not part of the check, and stay as they are.
func (l *list) moveTo(server durable.Server, checked time.Time, e evidence) {
	all := l.samples
	*l = list{thinned: len(all)}
	for _, w := range all {
		if w.Ended.After(checked) || w.Server.Is(server) {
			l.add(w)
		} else if _, exists := e.records[w.ID]; exists {
			w.Server = server
			l.add(w)
		}
	}
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

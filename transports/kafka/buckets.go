package kafka

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/tables/buckets"
)

// Buckets divides the records of a topic among several databases. Each message belongs to one
// bucket, and each database owns a range of buckets. Its source delivers only the records of that
// range, and skips the others.
//
// Each range reads the topic with a consumer group of its own. With the SourceConfig.Group
// "shipping", the buckets 0 to 31 of 64 have the group "shipping.0-31of64".
//
// The first start of a new consumer stores the range in its database. From then on, [Source.Run]
// returns an error for any other range, or for none. It also does so if the consumer has run
// without buckets before. Only the command semel consumer split changes a stored range.
type Buckets struct {
	// First and Last are the first and the last bucket that this database owns. Buckets are
	// numbered from 0.
	First, Last int

	// Count is the number of buckets of all databases together, at most 65,536. It can never
	// change, and a bucket cannot be divided. So choose many more buckets than databases.
	Count int

	// Of returns the bucket of a message, from 0 to Count-1. It must return the same bucket for
	// all deliveries of a message and all messages of a key, in every process and for ever. Semel
	// cannot detect a changed function, which loses or doubles messages.
	//
	// Of runs for every record of the topic, so it must be quick. It must neither change nor keep
	// the message. Each source calls it from one goroutine.
	//
	// If Of panics or returns another number, Run returns an error and leaves the record in the
	// topic. So give a message that Of cannot read a fixed bucket, and let the handler reject it.
	Of func(*handler.Message) int
}

// owned returns the range of b, which is zero for nil.
func (b *Buckets) owned() buckets.Range {
	if b == nil {
		return buckets.Range{}
	}
	return buckets.Range{First: b.First, Last: b.Last, Count: b.Count}
}

// admit asks the sink whether its database owns the range of b.
func (b *Buckets) admit(ctx context.Context, sink handler.Sink) error {
	if sink, ok := control.SinkAs[buckets.Sink](ctx, sink); ok {
		return sink.AdmitBuckets(ctx, b.owned())
	}
	if b != nil {
		return errors.New("SourceConfig.Buckets is set, but the sink cannot check the range: let an inbox run the source, and pass on the context of Run")
	}
	return nil
}

// filter finds the records that belong to other databases. Only the poll loop uses it.
type filter struct {
	// buckets is nil if the source delivers every record.
	buckets *Buckets

	// message and foreign are buffers that findForeign reuses. That saves allocations, because most records
	// may belong to other databases.
	message handler.Message
	foreign []bool
}

// findForeign reports for each record whether another database owns it. The result is nil for a
// source without buckets, and valid until the next call.
func (f *filter) findForeign(records []*kgo.Record, id topicID) (foreign []bool, err error) {
	if f.buckets == nil {
		return nil, nil
	}
	owned := f.buckets.owned()
	f.foreign = f.foreign[:0]
	for _, r := range records {
		bucket := owned.First // a transaction marker has no bucket; it counts as owned, but is never delivered
		if !r.Attrs.IsControl() {
			bucket, err = f.bucketOf(r, id)
		}
		if err != nil {
			return nil, fmt.Errorf("find the bucket of %s/%d at offset %d: %w", r.Topic, r.Partition, r.Offset, err)
		}
		f.foreign = append(f.foreign, !owned.Has(bucket))
	}
	return f.foreign, nil
}

// bucketOf calls [Buckets.Of], and returns an error if that fails. It chooses no default bucket: the
// function may fail in only one process, and the databases would then disagree on the record's owner.
func (f *filter) bucketOf(r *kgo.Record, id topicID) (bucket int, err error) {
	defer func() {
		switch value := recover().(type) {
		case nil:
		case runtime.Error:
			err = fmt.Errorf("Buckets.Of panicked with %w\n%s", value, debug.Stack())
		default: // the value may hold the payload
			err = fmt.Errorf("Buckets.Of panicked with a value of type %T\n%s", value, debug.Stack())
		}
	}()
	fill(&f.message, r, id, false) // false is the value of Origin.Redelivered
	bucket = f.buckets.Of(&f.message)
	if bucket < 0 || bucket >= f.buckets.Count {
		return 0, fmt.Errorf("Buckets.Of returned %d, but must return a bucket from 0 to %d for every record", bucket, f.buckets.Count-1)
	}
	return bucket, nil
}

package main

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/transports/kafka"
)

// The consumer half owns the buckets 2 and 3 of 4. The release reads its topic with groupOfHalf.
const (
	half        = "half"
	groupOfHalf = "half.2-3of4"
)

// bucketsFrom returns a range of two buckets. Only the second record of the topic is in the lower range.
func bucketsFrom(first int) *kafka.Buckets {
	return &kafka.Buckets{First: first, Last: first + 1, Count: 4, Of: func(msg *handler.Message) int {
		if msg.ID == "half_1" {
			return 0
		}
		return 3
	}}
}

func sourceOfHalf(b broker, firstBucket int) *kafka.Source {
	return b.sourceWith(kafka.SourceConfig{Group: half, Topics: []string{half}, Buckets: bucketsFrom(firstBucket)})
}

// seedSplit writes the decision of a split. The command would need a second database.
func seedSplit(ctx context.Context, pool *pgxpool.Pool) {
	must(audit.Store{}.Record(ctx, pool, audit.Decision{Action: audit.Split, By: "ann", ConsumerID: dedup.ConsumerID(half), Detail: "buckets 2-3/4, of 0-3/4"}))
}

// verifyBuckets checks that the database still refuses the other range.
func verifyBuckets(ctx context.Context, pool *pgxpool.Pool, b broker) {
	in := get(inbox.New(pool, half, post(true), inbox.Config{Retention: inbox.KeepForever, Ordering: inbox.BestEffort}))
	err := in.Run(ctx, sourceOfHalf(b, 0))
	check(err != nil && strings.Contains(err.Error(), "2-3/4"), "a source with other buckets ends with %v", err)
}

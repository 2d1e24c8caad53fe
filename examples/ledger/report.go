package main

import (
	"context"
	"errors"
	"fmt"
	"runtime"

	"github.com/semel-go/semel/examples/internal/example"
)

// report compares the topic with the tables. It prints the postings, the event
// outcomes and the CPU usage.
func (r *run) report(ctx context.Context) error {
	r.Logf("reading the topic back to compare it with the tables")
	last := r.collector.sum()
	sum, err := r.sum(ctx, last)
	if err != nil {
		return err
	}
	r.Table("Ledger",
		example.Count(sum.postings, "postings, in %d transactions", last.Transactions),
		example.Count(last.Waiting, "more arrived but were not booked in time"),
		example.Count(sum.written, "events, each in the transaction of its posting"),
		example.Count(sum.off, "postings and accounts do not balance"),
	)
	r.Table("Event outcomes",
		example.Count(sum.published, "marked as published; lag p50 %d ms, p99 %d ms, max %d ms",
			sum.lag[0].Milliseconds(), sum.lag[1].Milliseconds(), sum.lag[2].Milliseconds()),
		example.Count(sum.sendFail(), "attempts failed or could not reach the broker"),
		example.Count(last.Contended, "times two relays claimed the same shard or event"),
		example.Count(r.kills, "relays killed with SIGKILL"),
		example.Count(sum.events, "events on the topic"),
		example.Count(sum.records-sum.events, "duplicate records with the same ids"),
		example.Count(sum.reordered, "out of order within their aggregate"),
		example.Count(sum.lost, "lost"),
		example.Count(sum.doubled, "doubled"),
	)
	shares := r.meter.shares(r.Kafka.Own)
	var rows []example.Row
	for _, s := range shares {
		rows = append(rows, example.Count(s.percent, "%s", s.name))
	}
	r.Table(fmt.Sprintf("CPU usage in %% of one core (%d cores)", runtime.NumCPU()), rows...)
	if text := sum.bottleneck(last, shares, runtime.NumCPU()); text != "" {
		fmt.Fprintf(r.Out, "\n%s\n", text)
	}
	return errors.Join(r.Conclude(ctx, sum), sum.check())
}

// sum computes the result from the tables and the topic.
func (r *run) sum(ctx context.Context, last childStats) (result, error) {
	sum := result{offered: r.rate, length: r.length, failed: last.Failed, kills: r.kills}
	n, err := r.Kafka.Written(ctx, r.Topic)
	if err != nil {
		return sum, err
	}
	records, err := readTopic(ctx, r.Kafka.Brokers, r.Topic, n)
	if err != nil {
		return sum, err
	}
	if err := store(ctx, r.Pool, records); err != nil {
		return sum, err
	}
	sum.counts, err = countEvents(ctx, r.Pool, r.Schema, last.Postings)
	return sum, err
}

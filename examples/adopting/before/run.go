// Package before books transfers in a plain loop, without Semel. It is correct as long as no
// record arrives twice and the process does not crash.
package before

import (
	"context"
	"log"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Run handles the records of the topic "transfers", one at a time, until ctx ends.
func Run(ctx context.Context, accounts Accounts, brokers []string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...),
		kgo.ConsumerGroup("bank"), kgo.ConsumeTopics("transfers"), kgo.DisableAutoCommit())
	if err != nil {
		return err
	}
	defer client.Close()
	work := context.WithoutCancel(ctx) // a shutdown finishes the records of the last poll
	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil && ctx.Err() == nil {
			log.Print(err)
		}
		for _, record := range fetches.Records() {
			if err := handle(work, accounts, client, record.Value); err != nil {
				log.Print(err)
			}
		}
		if err := client.CommitUncommittedOffsets(work); err != nil {
			return err
		}
	}
	return nil
}

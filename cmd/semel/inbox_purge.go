package main

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/operator/doctor"
)

func inboxPurge(c *invocation) runFunc {
	p := declarePurge(c)
	consumer := c.flags.String("consumer", "", "filter by consumer `name`")
	return func(ctx context.Context) error {
		if err := p.check(c); err != nil {
			return err
		}
		if p.older < dedup.MinRetention {
			return c.usage("-older %s: records must be kept for at least %s, because duplicates may still arrive", output.Age(p.older), output.Age(dedup.MinRetention))
		}
		return c.withSchema(ctx, func(conn *pgx.Conn) error {
			what := "messages that were handled"
			if *consumer != "" {
				if err := c.checkConsumer(ctx, conn, *consumer); err != nil {
					return err
				}
				what = fmt.Sprintf("messages that consumer %q handled", *consumer)
			}
			if err := warnOfProviders(ctx, c, conn, *consumer, p.older); err != nil {
				return err
			}
			will := fmt.Sprintf("delete the records of %s more than %s ago\n", what, output.Age(p.older))
			return p.run(c, will, func(line *output.Progress) ([]tally, error) {
				store, cfg := dedup.NewStore(c.schema), dedup.PurgeConfig{Consumer: *consumer, Batch: p.batch}
				cfg.Progress = scanProgress(line, "records deleted")
				deleted, err := store.Purge(ctx, conn, p.older, cfg)
				if err != nil {
					return nil, err
				}
				cfg.Progress = scanProgress(line, "calls deleted")
				// PurgeCalls deletes the calls of messages that have no row.
				calls, err := store.PurgeCalls(ctx, conn, p.older, cfg)
				tallies := []tally{{"deleted", deleted}}
				if calls > 0 {
					tallies = append(tallies, tally{"calls deleted", calls})
				}
				return tallies, err
			})
		})
	}
}

// warnOfProviders names the consumers whose webhooks may be resent after their records are purged.
// An empty consumer means all.
func warnOfProviders(ctx context.Context, c *invocation, conn *pgx.Conn, consumer string, older time.Duration) error {
	all, err := doctor.ReadProviderRetentions(ctx, conn, c.schema)
	for _, p := range all {
		if older < p.Needed && (consumer == "" || consumer == p.Consumer) {
			fmt.Fprintf(c.stderr, "warning: the webhook provider of consumer %q needs its records for %s: with -older %s, a late copy takes effect again\n",
				p.Consumer, output.Age(p.Needed), output.Age(older))
		}
	}
	return err
}

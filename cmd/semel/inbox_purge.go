package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/tables/responses"
)

// A record is the row by which a consumer recognises a copy of a message that it has handled. After the
// record is purged, a copy takes effect again.

const aboutInboxPurge = `By default, the command keeps each consumer's processed ids for that consumer's retention period.
If the consumer's webhook provider requires a longer period, the longer one applies. The -older
flag overrides both.

Unless you pass -consumer, the command also deletes expired responses that Semel has stored for
idempotent requests to your own API. The -older flag does not apply to these responses.

`

func inboxPurge(c *invocation) runFunc {
	p := declarePurge(c)
	consumer := c.flags.String("consumer", "", "filter by consumer `name`")
	return func(ctx context.Context) error {
		if err := p.checkBatch(c); err != nil {
			return err
		}
		if c.givenFlags()["older"] && p.older < dedup.MinRetention {
			return c.usage("-older %s: records must be kept for at least %s, because duplicates may still arrive", output.Age(p.older), output.Age(dedup.MinRetention))
		}
		return c.withSchema(ctx, func(conn *pgx.Conn) error {
			if *consumer != "" {
				if err := c.checkConsumer(ctx, conn, *consumer); err != nil {
					return err
				}
			}
			retentions, err := chooseRetentions(ctx, c, conn, *consumer, p.older)
			if err != nil {
				return err
			}
			var will strings.Builder
			for _, r := range retentions {
				fmt.Fprintln(&will, r.describe())
			}
			stored, hasExpired := responses.NewStore(c.schema), false
			if *consumer == "" {
				hasExpired, err = stored.HasExpired(ctx, conn)
				if err != nil {
					return err
				}
			}
			if hasExpired {
				fmt.Fprintln(&will, "delete the responses whose idempotency keys have expired")
			}
			return p.run(c, will.String(), func(line *output.Progress) ([]tally, error) {
				tallies, err := purgeRecords(ctx, conn, dedup.NewStore(c.schema), retentions, p.batch, line)
				if err != nil || !hasExpired {
					return tallies, err
				}
				n, err := stored.Purge(ctx, conn, p.batch)
				return append(tallies, tally{done: "responses deleted", n: n}), err
			})
		})
	}
}

// recordRetention says which records a purge deletes.
type recordRetention struct {
	// consumer is empty for all consumers.
	consumer string

	// age is zero if it is unknown, and negative if it is unlimited.
	age time.Duration
}

func (r recordRetention) describe() string {
	switch {
	case r.age == 0:
		return fmt.Sprintf("keep the records of consumer %q, whose retention is unknown: purge them with -consumer and -older", r.consumer)
	case r.age < 0:
		return fmt.Sprintf("keep the records of consumer %q, whose retention is unlimited", r.consumer)
	case r.consumer == "":
		return fmt.Sprintf("delete the records of messages that were handled more than %s ago", output.Age(r.age))
	}
	return fmt.Sprintf("delete the records of messages that consumer %q handled more than %s ago", r.consumer, output.Age(r.age))
}

// chooseRetentions returns older if it is set, or else the retention that each consumer has recorded.
// A webhook provider may resend for a longer time than a recorded retention, and that time then applies.
// An empty consumer means all.
func chooseRetentions(ctx context.Context, c *invocation, conn *pgx.Conn, consumer string, older time.Duration) ([]recordRetention, error) {
	if older != 0 {
		return []recordRetention{{consumer: consumer, age: older}}, warnOfProviders(ctx, c, conn, consumer, older)
	}
	recorded, err := dedupstore.New(c.schema).LoadSettings(ctx, conn)
	if err != nil {
		return nil, err
	}
	providers, err := doctor.ReadProviderRetentions(ctx, conn, c.schema)
	if err != nil {
		return nil, err
	}
	needed := make(map[string]time.Duration)
	for _, p := range providers {
		needed[p.Consumer] = p.Needed
	}
	var chosen []recordRetention
	for _, s := range recorded {
		r := recordRetention{consumer: s.Consumer, age: s.Settings.Retention}
		if r.age > 0 {
			r.age = max(r.age, needed[r.consumer])
		}
		if consumer == "" || consumer == r.consumer {
			chosen = append(chosen, r)
		}
	}
	return chosen, nil
}

// purgeRecords deletes expired records. It then deletes the recorded calls to providers of messages that have
// no record. It skips a consumer whose retention is unknown or unlimited.
func purgeRecords(ctx context.Context, conn *pgx.Conn, store dedup.Store, retentions []recordRetention, batch int, line *output.Progress) ([]tally, error) {
	records, calls := tally{done: "deleted"}, tally{done: "calls deleted"}
	limited := slices.DeleteFunc(slices.Clone(retentions), func(r recordRetention) bool { return r.age <= 0 })
	if len(limited) == 0 {
		return []tally{records}, nil
	}
	// store.Purge covers all consumers at once. It takes one retention as an argument, and the rest in Others.
	first, others := limited[0], make(map[string]time.Duration)
	for _, r := range limited[1:] {
		others[r.consumer] = r.age
	}
	cfg := dedup.PurgeConfig{Consumer: first.consumer, Others: others, Batch: batch, Progress: scanProgress(line, "records deleted")}
	var err error
	records.n, err = store.Purge(ctx, conn, first.age, cfg)
	if err != nil {
		return nil, err
	}
	cfg.Progress = scanProgress(line, "calls deleted")
	calls.n, err = store.PurgeCalls(ctx, conn, first.age, cfg)
	if err != nil {
		return nil, err
	}
	if calls.n == 0 {
		return []tally{records}, nil
	}
	return []tally{records, calls}, nil
}

// warnOfProviders names the consumers whose webhooks may be resent after their records are purged.
// An empty consumer means all.
func warnOfProviders(ctx context.Context, c *invocation, conn *pgx.Conn, consumer string, older time.Duration) error {
	all, err := doctor.ReadProviderRetentions(ctx, conn, c.schema)
	for _, p := range all {
		if older < p.Needed && (consumer == "" || consumer == p.Consumer) {
			fmt.Fprintf(c.stderr, "warning: the webhook provider of consumer %q needs its records for %s: with -older %s, a late duplicate is processed again\n",
				p.Consumer, output.Age(p.Needed), output.Age(older))
		}
	}
	return err
}

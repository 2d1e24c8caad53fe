package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
)

func dlqPurge(ctx context.Context, c *invocation) error {
	p := c.purgeFlags()
	c.flags.Var((*age)(&p.redactAfter), "redact-after", "delete only the payload and header values of dead letters older than this `age`")
	consumer := c.flags.String("consumer", "", "filter by consumer `name`")
	open := c.flags.Bool("open", false, "include open dead letters, by the time of their last failure")
	if err := c.parsePurge(p); err != nil {
		return err
	}
	if p.older > 0 && p.redactAfter >= p.older {
		return c.usage("-redact-after must be less than -older: after that there is nothing left to redact")
	}
	return c.withLetters(ctx, func(conn *pgx.Conn, store dlq.Store) error {
		which := "dead letters"
		if *consumer != "" {
			if err := c.checkConsumer(ctx, conn, store, *consumer); err != nil {
				return err
			}
			which = fmt.Sprintf("dead letters of consumer %q", *consumer)
		}
		closed := "were resolved or discarded"
		if *open {
			closed += ", or are STILL OPEN and last failed,"
		}
		var will strings.Builder
		if p.older > 0 {
			fmt.Fprintf(&will, "delete %s that %s more than %s ago\n", which, closed, ageText(p.older))
		}
		if p.redactAfter > 0 {
			fmt.Fprintf(&will, "delete payload and header values of %s that %s more than %s ago\n", which, closed, ageText(p.redactAfter))
		}
		return c.purge(p, will.String(), func(line *progressLine) ([]tally, error) {
			done, err := store.Purge(ctx, conn, dlq.PurgeConfig{
				Consumer: *consumer, MaxAge: p.older, RedactAfter: p.redactAfter, Open: *open, Batch: p.batch,
				Progress: scanProgress(line, "dead letters purged"),
			})
			return []tally{{"deleted", done.Deleted}, {"redacted", done.Redacted}}, err
		})
	})
}

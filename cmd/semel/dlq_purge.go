package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/dlq"
)

func dlqPurge(c *invocation) runFunc {
	p := declarePurge(c)
	c.flags.Var((*age)(&p.redactAfter), "redact-after", "delete only the payload and header values of dead letters older than this `age`")
	consumer := c.flags.String("consumer", "", "filter by consumer `name`")
	open := c.flags.Bool("open", false, "include open dead letters, by the time of their last failure")
	return func(ctx context.Context) error {
		if err := p.check(c); err != nil {
			return err
		}
		if p.older > 0 && p.redactAfter >= p.older {
			return c.usage("-redact-after must be less than -older: after that there is nothing left to redact")
		}
		return withLetters(ctx, c, func(conn *pgx.Conn, store dlq.Store) error {
			which := "dead letters"
			if *consumer != "" {
				if err := c.checkConsumer(ctx, conn, *consumer); err != nil {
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
				fmt.Fprintf(&will, "delete %s that %s more than %s ago\n", which, closed, output.Age(p.older))
			}
			if p.redactAfter > 0 {
				fmt.Fprintf(&will, "delete payload and header values of %s that %s more than %s ago\n", which, closed, output.Age(p.redactAfter))
			}
			return p.run(c, will.String(), func(line *output.Progress) ([]tally, error) {
				done, err := store.Purge(ctx, conn, dlq.PurgeConfig{
					Consumer: *consumer, MaxAge: p.older, RedactAfter: p.redactAfter, Open: *open, Batch: p.batch,
					Progress: scanProgress(line, "dead letters purged"),
				})
				return []tally{{"deleted", done.Deleted}, {"redacted", done.Redacted}}, err
			})
		})
	}
}

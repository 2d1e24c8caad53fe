package main

import (
	"context"
	"embed"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

const dlqPurgeNote = `The preview shows how many dead letters would be deleted and how many would be redacted. With
-json, these counts are in the to_delete and to_redact fields.

`

// dlqPurge deletes old dead letters. With -redact-after it also redacts younger ones: the letter stays, but
// its payload and header values are deleted.
func dlqPurge(c *invocation) runFunc {
	p := declarePurge(c)
	c.flags.Var((*age)(&p.redactAfter), "redact-after", "redact dead letters older than this `age` by deleting only their payloads and header values")
	consumer := c.flags.String("consumer", "", "filter by consumer `name`")
	open := c.flags.Bool("open", false, "also purge open dead letters; their age is measured from their last failure")
	return func(ctx context.Context) error {
		if err := p.check(c); err != nil {
			return err
		}
		if p.older > 0 && p.redactAfter >= p.older {
			return c.usage("-redact-after must be less than -older: after that there is nothing left to redact")
		}
		return withLetters(ctx, c, func(conn *pgx.Conn, store dlqstore.Store) error {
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
			cfg := dlqstore.PurgeConfig{Consumer: *consumer, MaxAge: p.older, RedactAfter: p.redactAfter, Open: *open, Batch: p.batch}
			p.count = func() ([]tally, error) { return countLetterPurge(ctx, conn, c.schema, cfg) }
			return p.run(c, will.String(), func(line *output.Progress) ([]tally, error) {
				cfg.Progress = scanProgress(line, "dead letters purged")
				done, err := store.Purge(ctx, conn, cfg)
				return []tally{{"deleted", done.Deleted}, {"redacted", done.Redacted}}, err
			})
		})
	}
}

//go:embed queries
var queryFiles embed.FS

// countLetterPurge counts the letters that a purge would change now, for a dry run. The counts have other
// names than those of a real purge, so that a script cannot take them for a result.
func countLetterPurge(ctx context.Context, conn *pgx.Conn, schemaName string, cfg dlqstore.PurgeConfig) ([]tally, error) {
	sql := sqlfiles.Load(queryFiles, schemaName)
	var toDelete, toRedact int64
	err := conn.QueryRow(ctx, sql("count_letter_purge"), cfg.MaxAge, cfg.RedactAfter, cfg.Open, cfg.Consumer).Scan(&toDelete, &toRedact)
	if err != nil {
		return nil, fmt.Errorf("count the dead letters to purge: %w", err)
	}
	return []tally{{"to delete", toDelete}, {"to redact", toRedact}}, nil
}

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/outbox"
)

func outboxPurge(ctx context.Context, c *invocation) error {
	p := c.purgeFlags()
	archive, publisher := c.archiveFlags(), c.publisherFlags()
	if err := c.parsePurge(p); err != nil {
		return err
	}
	if err := c.checkPublisher(publisher); err != nil {
		return err
	}
	publisher.cfg.Batch = p.batch
	cfg := outbox.PurgeConfig{Batch: p.batch, Archive: archive.store(), ArchiveRetention: time.Duration(archive.retain)}
	will := "delete events that were published or discarded more than %s ago\n"
	label := "events deleted"
	if cfg.Archive != nil {
		label = "events archived"
		will = "archive events that were published or discarded more than %s ago, verify the files, and delete the rows\n"
	}
	will = fmt.Sprintf(will, ageText(p.older))
	if publisher.slot != "" {
		will = fmt.Sprintf("wait for slot %q, and mark the events that it has confirmed as published\n", publisher.slot) + will
	}
	return c.withOutbox(ctx, func(conn *pgx.Conn, store outbox.Store) error {
		return c.purge(p, will, func(line *progressLine) (tallies []tally, err error) {
			if publisher.slot != "" {
				marked, err := c.markPublished(ctx, conn, publisher)
				if err != nil {
					return nil, err
				}
				tallies = append(tallies, tally{"marked", marked})
			}
			cfg.Progress = scanProgress(line, label)
			deleted, err := store.Purge(ctx, conn, p.older, cfg)
			return append(tallies, tally{"deleted", deleted}), err
		})
	})
}

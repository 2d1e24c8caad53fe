package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/tables/outboxpurge"
	"github.com/semel-go/semel/outbox"
)

func outboxPurge(c *invocation) runFunc {
	p := declarePurge(c)
	archive, publisher := declareArchive(c), declarePublisher(c)
	return func(ctx context.Context) error {
		if err := p.check(c); err != nil {
			return err
		}
		if err := checkPublisher(c, publisher); err != nil {
			return err
		}
		publisher.cfg.Batch = p.batch
		cfg := outboxpurge.Config{Batch: p.batch, Archive: archive.store(), ArchiveRetention: time.Duration(archive.retain)}
		will := "delete events that were published or discarded more than %s ago\n"
		label := "events deleted"
		if cfg.Archive != nil {
			label = "events archived"
			will = "archive events that were published or discarded more than %s ago, verify the files, and delete the rows\n"
		}
		will = fmt.Sprintf(will, output.Age(p.older))
		if publisher.slot != "" {
			will = fmt.Sprintf("wait for slot %q, and mark the events that it has confirmed as published\n", publisher.slot) + will
		}
		return withOutbox(ctx, c, func(conn *pgx.Conn, store outboxstore.Store) error {
			return p.run(c, will, func(line *output.Progress) (tallies []tally, err error) {
				if publisher.slot != "" {
					marked, err := markPublished(ctx, c, conn, publisher)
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
}

// archiveFlags are the flags of the commands that can archive events.
type archiveFlags struct {
	dir    string
	retain age // how long the files should be kept, as their manifests record it
}

func declareArchive(c *invocation) *archiveFlags {
	f := &archiveFlags{retain: age(3650 * 24 * time.Hour)}
	c.flags.Func("archive", "before purging events, archive them to this `folder` and verify the files", func(dir string) error {
		if dir == "" { // probably an unset shell variable
			return errors.New("the folder name is empty")
		}
		f.dir = dir
		return nil
	})
	c.flags.Var(&f.retain, "retain", "with -archive: record in each manifest that the files should be kept until they reach this `age`")
	return f
}

// store returns nil without -archive.
func (f *archiveFlags) store() outbox.ArchiveStore {
	if f.dir == "" {
		return nil
	}
	return outbox.DirectoryArchive(f.dir)
}

// publisherFlags are for an outbox that Debezium publishes, instead of Semel's relay. Debezium reads a
// replication slot of PostgreSQL, and never marks an event as published. With these flags, a command marks
// the events that the slot has confirmed.
type publisherFlags struct {
	// slot is empty if relays publish the events.
	slot string

	wait age
	cfg  outboxstore.MarkConfig
}

func declarePublisher(c *invocation) *publisherFlags {
	f := &publisherFlags{wait: age(3 * time.Minute)}
	c.flags.Func("published-by", "first, mark events as published if Debezium has confirmed them through this replication `slot`; requires the relay privileges", func(slot string) error {
		if slot == "" { // probably an unset shell variable
			return errors.New("the slot name is empty")
		}
		f.slot = slot
		return nil
	})
	c.flags.StringVar(&f.cfg.Publication, "publication", "", "with -published-by: `name` of the connector's publication (default: the slot name)")
	c.flags.Var(&f.wait, "slot-wait", "with -published-by: maximum `time` to wait for the connector to confirm events through the slot")
	c.flags.BoolVar(&f.cfg.Trust, "trust-slot", false, "with -published-by: also mark events written before the slot's start time as published; any event that the connector never received will be lost")
	c.flags.BoolVar(&f.cfg.SinceConnect, "since-connect", false, "with -published-by: treat the connector's most recent connection time as the slot's start time; use this if you have no superuser access")
	return f
}

// checkPublisher validates the parsed flags, and completes f.cfg.
func checkPublisher(c *invocation, f *publisherFlags) (err error) {
	needSlot := []string{"publication", "slot-wait", "trust-slot", "since-connect"}
	c.flags.Visit(func(given *flag.Flag) {
		if f.slot == "" && slices.Contains(needSlot, given.Name) {
			err = c.usage("-%s needs -published-by", given.Name)
		}
	})
	if err == nil && f.wait == 0 {
		return c.usage("-slot-wait must be more than 0")
	}
	f.cfg.Wait = time.Duration(f.wait)
	return err
}

// markPublished marks the events that the slot has confirmed. It warns of events that stay pending because
// they are older than the slot's start time, the time since which the slot is known to exist. Debezium may
// never have received those.
func markPublished(ctx context.Context, c *invocation, conn *pgx.Conn, f *publisherFlags) (marked int64, err error) {
	result, err := outboxstore.New(c.schema).MarkPublished(ctx, conn, f.slot, f.cfg)
	if result.Older > 0 {
		fmt.Fprintf(c.stderr, "not marked: %s from before the slot's start time; see -trust-slot, or docs/guides/debezium.md to publish them in order\n", display.Count(result.Older, "event"))
	}
	return result.Marked, err
}

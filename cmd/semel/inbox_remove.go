package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/operator/retrying"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

const aboutRemove = `Semel keeps each removed message as a discarded dead letter, so you can restore it with
"semel dlq replay -reopen". Semel also records the message id, so any redelivery is skipped as a
duplicate. Removing a message unblocks the next message with the same key.

`

func inboxRemove(c *invocation) runFunc {
	c.needsDatabase()
	c.takesArguments()
	f := inboxstore.Filter{Limit: bulkPage}
	c.flags.StringVar(&f.Consumer, "consumer", "", "`name` of the consumer that the messages belong to")
	c.flags.StringVar(&f.Type, "type", "", "remove the consumer's messages of this `type`; use instead of message ids")
	key := c.flags.String("key", "", "remove the consumer's messages with this `key`; use instead of message ids")
	all := c.flags.Bool("all", false, "remove all of the consumer's messages except scheduled timers; use instead of message ids")
	timers := c.flags.Bool("timers", false, "with -key or -all: also remove scheduled timers")
	group := c.flags.String("group", "", "remove the messages in this error `group` that are waiting for a retry; see \"semel inbox groups\"")
	var search retrying.Filter
	searchFlag(c, &search)
	job := dlqjobs.Config{Action: dlqjobs.Remove}
	drainFlag(c, &job.Drain)
	c.flags.StringVar(&job.Note, "why", "", "with -group: `reason` for the removal, recorded as a note in the audit log")
	seqs, by, confirmed := seqFlag(c), c.byFlag(), c.confirmFlags("messages")
	return func(ctx context.Context) error {
		ids := c.args
		f.Key = []byte(*key)
		filtered := f.Type != "" || *key != "" || *all
		switch {
		case *group != "" && !groupID.MatchString(*group):
			return c.usage("-group %.80q: a group is 12 lowercase hexadecimal digits, see \"semel inbox groups\"", *group)
		case *group != "" && (len(ids)+len(*seqs) > 0 || filtered || *timers):
			return c.usage("choose messages by -group, or by ids or other flags, not both")
		case *group != "":
		case job.Drain || job.Note != "" || search.Search != "":
			return c.usage("-drain, -search and -why need -group: see \"semel inbox groups\"")
		case len(*seqs) > 0 && (f.Consumer != "" || len(ids) > 0 || filtered):
			return c.usage("choose messages by -seq or by -consumer with ids or flags, not both")
		case len(*seqs) == 0 && (f.Consumer == "" || len(ids) == 0 && !filtered):
			return c.usage("%s needs -consumer, and the ids of messages or -type, -key or -all; or -group; or only -seq: see \"semel inbox list\"", c.path)
		case len(ids) > 0 && filtered:
			return c.usage("name messages by their ids or choose them by flags, not both")
		}
		job.Note = strings.TrimSpace(job.Note)
		if err := audit.CheckNote(job.Note); err != nil {
			return c.usage("-why: %s", err)
		}
		name, err := c.operatorName(*by)
		if err != nil {
			return err
		}
		return withInbox(ctx, c, f.Consumer, func(conn *pgx.Conn, store inboxstore.Store) error {
			if *group != "" {
				job.By = name
				return removeGroup(ctx, c, conn, dlqjobs.RetryFilter{Group: *group, Search: search.Search, Consumer: f.Consumer}, job, confirmed)
			}
			// -type selects the scheduled timers of that type too. -key and -all do so only with -timers.
			records, err := chooseStored(ctx, conn, store, f, ids, *seqs, *timers || f.Type != "")
			if err != nil {
				return err
			}
			if filtered && !*timers && f.Type == "" && !confirmed.asJSON {
				if err := printLeftTimers(ctx, c.stdout, conn, store, f); err != nil {
					return err
				}
			}
			if len(records) == 0 && !confirmed.asJSON {
				fmt.Fprintln(c.stdout, "no messages")
				return nil
			}
			if err := previewRemoval(c.stdout, records, confirmed); err != nil {
				return err
			}
			review, err := actions.NewStore(c.schema).ReviewStored(ctx, conn, records...)
			if err != nil {
				return err
			}
			printCaution(c, confirmed, review.Drop())
			if !confirmed.yes {
				return errNotConfirmed
			}
			letters, err := store.Remove(ctx, conn, records, name)
			return errors.Join(err, reportRemoval(c.stdout, records, letters, confirmed))
		})
	}
}

// chooseStored returns the stored messages with these ids and sequence numbers or, without any, all that
// match f. In the latter case it leaves out scheduled timers, which are not due yet, unless withTimers is set.
// An operator who clears a backlog does not mean those timers.
func chooseStored(ctx context.Context, conn *pgx.Conn, store inboxstore.Store, f inboxstore.Filter, ids []string, seqs []int64, withTimers bool) (records []inboxstore.Record, err error) {
	if len(ids)+len(seqs) > 0 {
		named, err := loadStored(ctx, conn, store, f.Consumer, ids, seqs)
		for i := range named {
			if !slices.ContainsFunc(records, func(r inboxstore.Record) bool { return r.Seq == named[i].Seq }) {
				records = append(records, named[i])
			}
		}
		return records, err
	}
	for {
		page, err := store.List(ctx, conn, f)
		if i := slices.IndexFunc(page, func(r inboxstore.Record) bool { return r.State == inboxstore.StateScheduled }); i >= 0 && !withTimers {
			records = append(records, page[:i]...)
			// List returns timers last, so only timers follow this first scheduled one. Some of them may be due
			// already. The next pages ask only for those, whose state is ready.
			f.State, f.After = inboxstore.StateReady, page[i].Seq
			continue
		}
		records = append(records, page...)
		if err != nil || len(page) < f.Limit {
			return records, err
		}
		f.After = page[len(page)-1].Seq
	}
}

// printLeftTimers lists the scheduled timers that match f, which a removal without -timers leaves in place.
func printLeftTimers(ctx context.Context, w io.Writer, conn *pgx.Conn, store inboxstore.Store, f inboxstore.Filter) error {
	f.State, f.Limit = inboxstore.StateScheduled, bulkShown+1 // the extra row reveals that there are more
	left, err := store.List(ctx, conn, f)
	if err != nil || len(left) == 0 {
		return err
	}
	fmt.Fprintln(w, "these scheduled timers stay, unless you add -timers:")
	err = printStored(w, left[:min(len(left), bulkShown)])
	if len(left) > bulkShown {
		fmt.Fprintln(w, "and more: see semel inbox list -state scheduled")
	}
	fmt.Fprintln(w)
	return err
}

func previewRemoval(w io.Writer, records []inboxstore.Record, f *confirmation) error {
	switch {
	case f.asJSON && f.yes:
		return nil
	case f.asJSON:
		return output.JSON(w, storedObjects(records))
	}
	fmt.Fprintln(w, willOrWould(f.yes), "remove from the inbox, and keep as discarded dead letters:")
	err := printStored(w, records[:min(len(records), bulkShown)])
	if more := len(records) - bulkShown; more > 0 {
		fmt.Fprintf(w, "and %d more\n", more)
	}
	return err
}

// reportRemoval prints the result, and returns an error if a message was not removed. letters maps the Seq of
// each removed message to the id of the discarded dead letter that now keeps it.
func reportRemoval(w io.Writer, records []inboxstore.Record, letters map[int64]int64, f *confirmation) error {
	if !f.asJSON {
		fmt.Fprintf(w, "\n%d of %d removed: see semel dlq list -state discarded\n", len(letters), len(records))
	}
	objects := make([]output.Object, len(records))
	for i := range records {
		r := &records[i]
		letter, removed := letters[r.Seq]
		objects[i] = output.Object{"seq": r.Seq, "changed": removed}
		objects[i].PutText("id", r.Message.ID)
		if removed {
			objects[i]["dead_letter_id"] = letter
		} else if !f.asJSON {
			fmt.Fprintf(w, "%s was not removed\n", output.OneLine(cmp.Or(r.Message.ID, fmt.Sprint("seq ", r.Seq)), output.ScreenWidth))
		}
	}
	if f.asJSON {
		if err := output.JSON(w, objects); err != nil {
			return err
		}
	}
	if left := len(records) - len(letters); left > 0 {
		return fmt.Errorf("%d of %d messages were not removed; a worker may have handled them: see \"semel inbox list\"", left, len(records))
	}
	return nil
}

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/retrying"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// inboxRunNow ends the delay of stored messages or timers, so that a consumer may handle them at once. A
// message is named by its id, by its seq (its sequence number in the inbox), or by its group; see
// [inboxGroups].
func inboxRunNow(c *invocation) runFunc {
	c.needsDatabase()
	c.takesArguments()
	var f retrying.Filter
	c.flags.StringVar(&f.Consumer, "consumer", "", "`name` of the consumer that the messages belong to")
	group := c.flags.String("group", "", "select all delayed messages in this error `group`; see \"semel inbox groups\"")
	searchFlag(c, &f)
	seqs, byFlag, confirmed := seqFlag(c), c.byFlag(), c.confirmFlags("messages")
	return func(ctx context.Context) error {
		by, err := c.operatorName(*byFlag)
		switch {
		case err != nil:
			return err
		case *group != "" && !groupID.MatchString(*group):
			return c.usage("-group %.80q: a group is 12 lowercase hexadecimal digits, see \"semel inbox groups\"", *group)
		case *group != "" && len(c.args)+len(*seqs) > 0:
			return c.usage("choose messages by -group, by id or by -seq, not by several")
		case *group != "":
			return withInbox(ctx, c, f.Consumer, func(conn *pgx.Conn, _ inboxstore.Store) error {
				err := runGroupNow(ctx, c, conn, f, *group, by, confirmed)
				if !confirmed.asJSON {
					noteHalts(ctx, c, conn, f.Consumer)
				}
				return err
			})
		case f.Search != "":
			return c.usage("-search needs -group: see \"semel inbox groups -search\"")
		case len(*seqs) > 0 && (len(c.args) > 0 || f.Consumer != ""):
			return c.usage("choose messages by -consumer or by -seq, not both")
		case len(*seqs) == 0 && (len(c.args) == 0 || f.Consumer == ""):
			return c.usage("%s needs -consumer and the ids of messages, or -seq, or -group: see \"semel inbox groups\"", c.path)
		}
		return runMessagesNow(ctx, c, f.Consumer, c.args, *seqs, by, confirmed)
	}
}

// runMessagesNow previews the messages with the given ids or seqs and, with -yes, makes them ready.
func runMessagesNow(ctx context.Context, c *invocation, consumer string, arguments []string, seqs []int64, by string, confirmed *confirmation) error {
	var ids []string
	for _, id := range arguments { // remove duplicates
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	p := proposal[string]{
		noun: "messages", will: "make ready", did: "made ready", chosen: ids, why: make(map[string]string),
		unchanged: "it is only waiting for a running consumer",
	}
	for _, seq := range seqs {
		p.chosen = append(p.chosen, fmt.Sprint("seq ", seq))
	}
	return withInbox(ctx, c, consumer, func(conn *pgx.Conn, store inboxstore.Store) error {
		records, err := loadStored(ctx, conn, store, consumer, ids, seqs)
		if err != nil {
			return err
		}
		p.objects, p.caution = storedObjects(records), actions.BeforeRunNow(records...)
		p.print = func() error { return printStored(c.stdout, records) }
		results := make(map[string]inboxstore.RunNowResult)
		p.apply = func(name string) error {
			// records has the order of p.chosen: first the ids, then the seqs.
			r, err := actions.NewStore(c.schema).RunNow(ctx, conn, &records[slices.Index(p.chosen, name)], by)
			if err == nil || errors.Is(err, actions.ErrUnchanged) {
				results[name], p.why[name] = r, whyNotNow(&r)
			}
			return err
		}
		p.state = func(id string) (string, error) {
			if results[id].State == "" {
				return gone, nil
			}
			return string(results[id].State), nil
		}
		err = previewAndApply(c, confirmed, p)
		if err == nil && !confirmed.asJSON {
			noteExtraRuns(c.stdout, records)
		}
		if !confirmed.asJSON {
			noteHalts(ctx, c, conn, consumer)
		}
		return err
	})
}

// noteExtraRuns says where the outcome of a schedule's extra run is shown. Its timer only starts that run.
func noteExtraRuns(w io.Writer, records []inboxstore.Record) {
	for i := range records {
		if actions.StartsExtraRun(records[i]) {
			fmt.Fprintf(w, "to see the outcome of the extra run: semel show %s\n", display.Escape(display.ShellWord(records[i].Message.ID)))
		}
	}
}

// whyNotNow explains why a message could not be made ready.
func whyNotNow(r *inboxstore.RunNowResult) string {
	switch {
	case r.State == "": // the message is no longer in the inbox
		return "it was handled in the meantime"
	case r.State == inboxstore.StateTaken:
		return "a worker holds its lease"
	case r.State == inboxstore.StateParked:
		return fmt.Sprintf("it is dead-lettered: semel dlq replay %d, or discard; for call_unknown, first use semel calls resolve", r.DeadLetterID)
	case r.State == inboxstore.StateBehind && r.First != nil:
		return fmt.Sprintf("it is waiting for message %s of its key, at seq %d, which is %s", cmp.Or(r.First.Message.ID, "(no id)"), r.First.Seq, r.First.State)
	case r.State == inboxstore.StateBehind:
		return "it is waiting for earlier messages with the same key"
	}
	return ""
}

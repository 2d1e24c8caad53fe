package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

// This file replays or discards the dead letters that flags select, such as -group. A job of package dlqjobs
// does that work. Letters that are named by their ids need no job; see [decideLetters].

// bulkExamined is the maximum number of rows that a preview in text reads. A preview in JSON lists all ids.
const bulkExamined = 10 * bulkPage

// bulk holds the flags that semel dlq replay and semel dlq discard share.
type bulk struct {
	dlqjobs.Config
	*confirmation
	filter     dlq.Filter
	rate       rate
	reason, by *string
}

// declareBulk adds those flags. perSecond is the default of -rate, and 0 means no limit.
func declareBulk(c *invocation, action dlqjobs.Action, perSecond rate) *bulk {
	c.needsDatabase()
	b := &bulk{Config: dlqjobs.Config{Action: action}, rate: perSecond}
	groupFlag(c, &b.filter)
	c.flags.StringVar(&b.filter.Consumer, "consumer", "", "select open dead letters by consumer `name`")
	c.flags.StringVar(&b.filter.Type, "type", "", "filter by message `type`")
	c.flags.StringVar(&b.filter.Owner, "owner", "", "filter by owner `name`")
	c.flags.IntVar(&b.filter.Limit, "limit", 0, "maximum number of dead letters to "+string(action)+", oldest first (default: all)")
	c.flags.Var(&b.rate, "rate", "maximum `rate` of "+string(action)+"s per second or minute, such as 50/s or 30/m")
	b.reason = reasonFlag(c)
	b.by = c.byFlag()
	b.confirmation = c.confirmFlags("dead letters")
	return b
}

// checkBulk validates the parsed flags and completes b.
func checkBulk(ctx context.Context, c *invocation, b *bulk) (err error) {
	b.filter.State = dlq.Open
	b.filter.Reason = dlq.Reason(*b.reason)
	b.Rate = float64(b.rate)
	chosen := b.filter != dlq.Filter{State: dlq.Open, Limit: b.filter.Limit} // a filter other than -limit is set
	switch {
	case len(c.args) > 0 && (chosen || b.filter.Limit != 0):
		return c.usage("name dead letters by their ids or choose them by flags, not both")
	case len(c.args) == 0 && !chosen:
		return c.usage("name dead letters by their ids, or choose them with -consumer, -reason, -type or -owner, or with -group")
	case b.filter.Limit < 0:
		return c.usage("-limit must not be negative")
	}
	if err := checkReason(ctx, c, *b.reason); err != nil {
		return err
	}
	b.By, err = c.operatorName(*b.by)
	return err
}

// decideChosen runs a job on the dead letters that match the filter at the start.
// A job stores that list and its progress, so that it can be stopped and continued; see [dlqResume].
func decideChosen(ctx context.Context, c *invocation, b *bulk) error {
	return withLetters(ctx, c, func(conn *pgx.Conn, letters dlqstore.Store) error {
		if b.filter.Consumer != "" {
			if err := c.checkConsumer(ctx, conn, b.filter.Consumer); err != nil {
				return err
			}
		}
		if b.filter.Group != "" {
			if err := catchUpGroups(ctx, c.stderr, conn, letters); err != nil {
				return err
			}
		}
		jobs := dlqjobs.New(c.schema)
		sel, err := jobs.Select(ctx, conn, b.filter)
		if err != nil {
			return err
		}
		if sel.Count == 0 && !b.asJSON {
			fmt.Fprintln(c.stdout, "no dead letters")
			return nil
		}
		if err := previewBulk(ctx, c.stdout, conn, letters, b, sel); err != nil {
			return err
		}
		if b.Drain {
			if err := warnOfDrain(ctx, c, conn, letters, b); err != nil {
				return err
			}
		}
		review, err := actions.NewStore(c.schema).ReviewSelection(ctx, conn, sel)
		if err != nil {
			return err
		}
		if b.Action == dlqjobs.Discard {
			printCaution(c, b.confirmation, review.Drop())
		} else {
			printCaution(c, b.confirmation, review.Replay())
		}
		if !b.yes {
			return errNotConfirmed
		}
		return runJob(ctx, c, conn, sel, b.Config, b.asJSON)
	})
}

// warnOfDrain prints the warnings for -drain, which depend on the reason of the group's dead letters.
func warnOfDrain(ctx context.Context, c *invocation, conn *pgx.Conn, letters dlqstore.Store, b *bulk) error {
	sample, err := letters.List(ctx, conn, dlq.Filter{Group: b.filter.Group, Limit: 1})
	if len(sample) > 0 {
		printCaution(c, b.confirmation, actions.BeforeDrain(sample[0].Reason))
	}
	return err
}

// runJob starts a job on a selection, drives it to its end and reports it.
func runJob(ctx context.Context, c *invocation, conn *pgx.Conn, sel dlqjobs.Selection, cfg dlqjobs.Config, asJSON bool) error {
	jobs := dlqjobs.New(c.schema)
	job, err := jobs.Start(ctx, conn, sel, cfg)
	switch {
	case errors.Is(err, dlqjobs.ErrEmpty): // another operator was faster
		cfg.Drain = false
		return reportJob(ctx, c, conn, dlqjobs.Job{Config: cfg, State: dlqjobs.Done}, asJSON)
	case errors.Is(err, dlqjobs.ErrStarted) && job.Drain && !cfg.Drain:
		return fmt.Errorf("%w, and drains this cause: continue it with \"semel dlq resume %d\", or stop it with \"semel dlq stop %[2]d\"", err, job.ID)
	case errors.Is(err, dlqjobs.ErrStarted) && job.Action == cfg.Action:
		fmt.Fprintf(c.stderr, "job %d has the same filter and is unfinished: continuing it, with its own list and settings\n", job.ID)
		if job.State == dlqjobs.Running {
			if _, err := jobs.TakeOver(ctx, conn, job.ID, cfg.By); err != nil && !errors.Is(err, dlqjobs.ErrState) { // it may have just ended
				return err
			}
		}
	case err != nil:
		return err
	}
	return driveJob(ctx, c, conn, job, cfg.By, asJSON)
}

// previewBulk shows the letters of sel that the job would change. With -json and -yes it prints nothing, so
// that the report is the only JSON value.
func previewBulk(ctx context.Context, w io.Writer, conn *pgx.Conn, store dlqstore.Store, b *bulk, sel dlqjobs.Selection) error {
	if b.asJSON && b.yes {
		return nil
	}
	limit := sel.Count
	if !b.asJSON {
		limit = min(limit, bulkExamined)
	}
	ids, redacted, first, err := examineLetters(ctx, conn, store, sel, int(limit), b.Action)
	if err != nil {
		return err
	}
	var behind behindCount
	if b.Action == dlqjobs.Discard {
		if behind, err = countBehind(ctx, conn, store, ids, sel.Count); err != nil {
			return err
		}
	}
	if b.asJSON {
		o := output.Object{"ids": ids}
		if len(redacted) > 0 {
			o["redacted"] = redacted
		}
		if b.Action == dlqjobs.Discard {
			behind.put(o)
		}
		return output.JSON(w, o)
	}
	will, n := willOrWould(b.yes), sel.Count-int64(len(redacted))
	how := ", oldest first, " + b.rate.String()
	if b.Action == dlqjobs.Discard {
		how = " without handling"
	}
	fmt.Fprintf(w, "%s %s %s%s:\n", will, b.Action, display.Count(n, "dead letter"), how)
	err = printLetters(w, first)
	if more := n - int64(len(first)); more > 0 {
		fmt.Fprintf(w, "and %d more\n", more)
	}
	if len(redacted) > 0 {
		fmt.Fprintf(w, "%s leave %d unchanged: the payload was deleted\n", will, len(redacted))
	}
	hint := "-drain"
	if b.filter.Group == "" {
		hint = "-group and -drain"
	}
	behind.print(w, &b.Config, b.confirmation, hint)
	if b.Try > 0 { // with -try, the job continues only if its first replays are handled
		fmt.Fprintf(w, "%s try %d first, and wait up to %s for their results\n", will, min(int64(b.Try), n), b.TryWait)
	}
	return err
}

// countBehind counts the messages that wait behind the letters ids, which are the first of a selection.
func countBehind(ctx context.Context, conn *pgx.Conn, store dlqstore.Store, ids []int64, selected int64) (b behindCount, err error) {
	byLetter, err := store.Behind(ctx, conn, ids...)
	for _, n := range byLetter {
		b.n += n
	}
	b.atLeast = int64(len(ids)) < selected || b.n >= dlqstore.MaxBehind
	return b, err
}

// examineLetters reads up to limit letters of a selection, the oldest first, and returns their ids.
// For a replay, redacted has the ids of those whose payload was deleted, because the replay will refuse them.
// first has up to bulkShown of the other letters, for the preview's table.
func examineLetters(ctx context.Context, conn *pgx.Conn, store dlqstore.Store, sel dlqjobs.Selection, limit int, action dlqjobs.Action) (ids, redacted []int64, first []dlq.Letter, err error) {
	f := sel.Filter
	f.OldestFirst, f.Before = true, sel.LastID+1
	for len(ids) < limit {
		f.Limit = min(bulkPage, limit-len(ids))
		page, err := store.List(ctx, conn, f)
		if err != nil || len(page) == 0 {
			return ids, redacted, first, err
		}
		for l := range slices.Values(page) {
			ids = append(ids, l.ID)
			f.After = l.ID
			if action == dlqjobs.Replay && !l.RedactedAt.IsZero() {
				redacted = append(redacted, l.ID)
			} else if len(first) < bulkShown {
				first = append(first, l)
			}
		}
	}
	return ids, redacted, first, nil
}

// rate is a flag for a count per second or minute: 50/s, 30/m.
type rate float64

// Set implements [flag.Value].
func (r *rate) Set(text string) error {
	number, unit, _ := strings.Cut(text, "/")
	n, err := strconv.ParseFloat(number, 64)
	switch unit {
	case "", "s":
	case "m":
		n /= 60
	default:
		err = strconv.ErrSyntax
	}
	if err != nil || !(n > 0 && n <= 1e6) { // this form also refuses NaN
		return errors.New("must be a rate such as 50/s or 30/m")
	}
	*r = rate(n)
	return nil
}

// String implements [flag.Value].
func (r *rate) String() string {
	n := float64(*r)
	if n >= 1 || n == 0 {
		return strconv.FormatFloat(n, 'g', -1, 64) + "/s"
	}
	return strconv.FormatFloat(n*60, 'g', -1, 64) + "/m"
}

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/schema"
)

// semel show prints the history of one id or key at all consumers.

const historyNote = `ID can be a message id, an event id, a key, an aggregate id, a correlation id, a timer name, or
the idempotency key of a request or a call. For a webhook, you can omit the provider prefix, such
as "stripe:". If ID starts with a dash, put -- before it.

The command never prints payloads or responses.`

func historyCodes() exitCodes {
	return exitCodes{zero: "the ID was found", one: "nothing was found, or the command failed"}
}

func showHistory(c *invocation) runFunc {
	c.needsDatabase()
	c.takesArguments()
	asJSON := c.flags.Bool("json", false, "print JSON, with binary data encoded as base64")
	details := c.flags.Bool("details", false, "print the full history of every message; by default, terminal output shows only one row per message if more than "+strconv.Itoa(maxDetailed)+" messages match")
	aggregateType := c.flags.String("aggregate-type", "", "search for ID only among aggregates of this `type`")
	return func(ctx context.Context) error {
		if len(c.args) != 1 {
			return c.usage("%s needs one argument, an id or a key, but got %d", c.path, len(c.args))
		}
		return c.withDatabase(ctx, func(conn *pgx.Conn) error {
			s, err := findHistory(ctx, conn, c.schema, c.args[0], *aggregateType)
			switch {
			case errors.Is(err, history.ErrBadQuery):
				return c.usage("%s", err)
			case err != nil:
				return err
			case *asJSON:
				err = output.JSON(c.stdout, wholeHistory(s))
			case len(s.Messages) > maxDetailed && !*details && output.IsTerminal(c.stdout):
				err = printHistoryTable(c.stdout, s)
			default:
				printHistory(c.stdout, s)
			}
			if err == nil && s.IsEmpty() {
				return fmt.Errorf("nothing found for %.64q: %s%s", input.Masked(c.args[0]), activity.WhyNotFound, activity.PrefixHint(c.args[0]))
			}
			return err
		})
	}
}

// findHistory reads one snapshot, so that a message cannot move between two queries.
func findHistory(ctx context.Context, conn *pgx.Conn, schemaName, id, aggregateType string) (s *history.History, err error) {
	if err := schema.Check(ctx, conn, schemaName); err != nil {
		return nil, err
	}
	err = pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}, func(tx pgx.Tx) error {
		s, err = history.NewStore(schemaName).Search(ctx, tx, id, aggregateType)
		return err
	})
	return s, err
}

func wholeHistory(s *history.History) output.Object {
	o := output.Object{"messages": output.Objects(s.Messages, historyMessage), "events": output.Objects(s.Events, historyEvent), "limits": append([]string{}, s.Limits...)}
	if len(s.Requests) > 0 {
		o["requests"] = output.Objects(s.Requests, historyRequest)
	}
	return o
}

func historyMessage(m history.Message) output.Object {
	o := output.Object{
		"consumer": m.Consumer, "id": m.ID, "state": m.State,
		"steps": output.Objects(m.Steps, historyStep), "dead_letters": output.Objects(m.Letters, historyLetter), "calls": output.Objects(m.Calls, historyCall),
	}
	if m.Mismatch {
		o["mismatch"], o["claimed_as"] = true, m.ClaimedAs
	}
	o.PutText("consumer_state", m.Halted)
	o.PutText("type", m.Type)
	o.PutText("key", m.Key)
	o.PutText("correlation_id", m.CorrelationID)
	o.PutText("set_by", m.SetBy)
	o.PutText("extra_run", m.ExtraRun)
	if len(m.DeadTimers) > 0 {
		o["dead_timers"] = m.DeadTimers
	}
	o.PutText("behind", m.Behind)
	o.PutTime("ready_at", m.ReadyAt)
	putWait(o, m.WaitsFor, m.WaitsSince)
	return o
}

func historyStep(s history.Step) output.Object {
	o := output.Object{"kind": s.Kind}
	o.PutTime("at", s.At)
	o.PutText("detail", s.Detail)
	o.PutText("error", s.Error)
	o.PutText("by", s.By)
	o.PutText("note", s.Note)
	o.PutText("process", s.Process)
	if s.Attempt != 0 {
		o["attempt"] = s.Attempt
	}
	if s.Letter != 0 {
		o["dead_letter"] = s.Letter
	}
	return o
}

func historyLetter(l history.Letter) output.Object {
	o := output.Object{"id": l.ID, "reason": l.Reason, "state": l.State, "attempts": l.Attempts, "copies": l.Copies}
	o.PutText("owner", l.Owner)
	o.PutText("error", l.Error)
	o.PutText("origin", l.Origin)
	o.PutText("decided_by", l.DecidedBy)
	o.PutTime("created_at", l.CreatedAt)
	o.PutTime("last_failed_at", l.LastFailedAt)
	o.PutTime("resolved_at", l.ResolvedAt)
	return o
}

func historyCall(c history.Call) output.Object {
	o := output.Object{"step": c.Step, "state": c.State, "idempotency_key": c.IdempotencyKey, "attempts": c.Attempts}
	o.PutText("error", c.Error)
	o.PutText("resolved_by", c.ResolvedBy)
	o.PutTime("created_at", c.CreatedAt)
	o.PutTime("updated_at", c.UpdatedAt)
	return o
}

func historyEvent(e history.Event) output.Object {
	o := output.Object{
		"id": e.ID, "type": e.Type, "aggregate_type": e.AggregateType, "aggregate_id": e.AggregateID,
		"state": e.State, "attempts": e.Attempts, "steps": output.Objects(e.Steps, historyStep),
	}
	o.PutText("correlation_id", e.CorrelationID)
	o.PutText("causation_id", e.CausationID)
	o.PutText("source", e.Source)
	o.PutText("error", e.Error)
	o.PutTime("created_at", e.CreatedAt)
	o.PutTime("published_at", e.PublishedAt)
	o.PutTime("next_attempt_at", e.NextAttemptAt)
	return o
}

// printHistory prints a paragraph for each request, message and event: its state, its names, its steps.
func printHistory(w io.Writer, s *history.History) {
	separator := ""
	heading := func(format string, texts ...string) {
		fmt.Fprintf(w, "%s%s\n", separator, cleanf(format, texts...))
		separator = "\n"
	}
	for _, r := range s.Requests {
		heading("request %s at %s: responded with %s", r.Key, r.API, fmt.Sprint(r.Status))
		printRequest(w, r)
	}
	for _, m := range s.Messages {
		heading("message %s at %s: %s", messageName(&m), strconv.Quote(m.Consumer), messageOutcome(&m))
		printNames(w, "type", m.Type, "key", m.Key, "correlation id", m.CorrelationID, "a timer of", m.SetBy, "started the extra run", m.ExtraRun)
		if m.Mismatch {
			printNames(w, "dedup id", m.ClaimedAs)
		}
		printSteps(w, m.Steps)
		for _, l := range m.Letters {
			printNames(w, "dead letter", fmt.Sprintf("%d is %s", l.ID, l.State), "owner", l.Owner, "decided by", l.DecidedBy, "deliveries", fmt.Sprint(l.Copies), "from", l.Origin)
		}
		for _, c := range m.Calls {
			printNames(w, "call", c.Step+" is "+c.State, "attempts", fmt.Sprint(c.Attempts), "key", c.IdempotencyKey, "resolved by", c.ResolvedBy)
		}
	}
	for _, e := range s.Events {
		heading("event %s: %s", e.ID, eventState(&e))
		printNames(w, "type", e.Type, "aggregate", e.AggregateType+" "+e.AggregateID, "correlation id", e.CorrelationID, "caused by", e.CausationID, "source", e.Source)
		printSteps(w, e.Steps)
	}
	if len(s.AggregateTypes) > 1 {
		heading("Note: Several aggregates have this id. Choose one with -aggregate-type: %s", strings.Join(s.AggregateTypes, ", "))
	}
	for _, limit := range s.Limits {
		heading("Note: %s", limit)
	}
}

// cleanf is [fmt.Sprintf] for untrusted texts, such as ids and errors. It puts each text on one line, and
// escapes its terminal codes.
func cleanf(format string, texts ...string) string {
	args := make([]any, len(texts))
	for i, text := range texts {
		args[i] = output.OneLine(text, output.LineWidth)
	}
	return fmt.Sprintf(format, args...)
}

// printNames prints pairs of a name and a value on one line. It omits empty values.
func printNames(w io.Writer, pairs ...string) {
	var parts []string
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			parts = append(parts, cleanf("%s %s", pairs[i], pairs[i+1]))
		}
	}
	if len(parts) > 0 {
		fmt.Fprintf(w, "  %s\n", strings.Join(parts, ", "))
	}
}

// messageName tells a mismatch from the first message with its id.
func messageName(m *history.Message) string {
	if m.Mismatch {
		return m.ID + " (different content)"
	}
	return m.ID
}

// messageOutcome returns the state of a message, with the facts that contradict it.
func messageOutcome(m *history.Message) string {
	text := messageState(m)
	switch {
	case m.Halted != "" && m.State == "dead":
		text += ", and the consumer is " + m.Halted
	case m.Halted != "":
		text += ", but the consumer is " + m.Halted
	}
	return text + deadTimersText(m.DeadTimers)
}

func messageState(m *history.Message) string {
	switch m.State {
	case "dead":
		return "dead-lettered, action required"
	case "ready":
		return "waiting for a worker"
	case "taken":
		return "in progress"
	case "delayed":
		if !m.WaitsSince.IsZero() {
			return waitText(m.WaitsFor, m.WaitsSince)
		}
		return "waiting for its next attempt at " + output.Time(m.ReadyAt)
	case "scheduled":
		return "scheduled for " + output.Time(m.ReadyAt)
	case "behind":
		first := cmp.Or(m.Behind, "an earlier message of its key")
		if !m.WaitsSince.IsZero() {
			return waitText(m.WaitsFor, m.WaitsSince) + ", behind " + first
		}
		return "waiting behind " + first
	case "failing":
		return "failed, and has no outcome yet"
	}
	return m.State
}

// deadTimersText returns a clause to append to a message's state, if timers that follow from the message are
// dead letters. Its work is then unfinished, although its own state may be "processed".
func deadTimersText(ids []string) string {
	switch len(ids) {
	case 0:
		return ""
	case 1:
		return ", but its timer " + ids[0] + " is dead-lettered"
	}
	return ", but several of its timers are dead-lettered"
}

func eventState(e *history.Event) string {
	switch e.State {
	case "pending":
		return "not published yet"
	case "waiting":
		return fmt.Sprintf("waiting for a retry at %s after %s: %s", output.Time(e.NextAttemptAt), display.Count(int64(e.Attempts), "failed attempt"), e.Error)
	case "quarantined":
		return "quarantined, action required"
	}
	return e.State
}

// printSteps prints a line for each step of a history. It spells out an error only if that differs from the
// one before.
func printSteps(w io.Writer, steps []history.Step) {
	lastError := ""
	for _, s := range steps {
		text := stepText(s)
		if s.Process != "" {
			text += cleanf(" in %s", s.Process)
		}
		switch s.Error {
		case "":
		case lastError:
			text += ": the same error"
		default:
			text, lastError = text+cleanf(": %s", s.Error), s.Error
		}
		fmt.Fprintf(w, "  %s  %s\n", stepTime(s), text)
	}
}

// stepTime formats the time of a step, always in the same width.
func stepTime(s history.Step) string {
	if s.At.IsZero() {
		return fmt.Sprintf("%-*s", len(output.Time(s.At)), "time not stored")
	}
	return output.Time(s.At)
}

func stepText(s history.Step) string {
	switch s.Kind {
	case history.Stored:
		return "stored in the inbox"
	case history.AttemptFailed:
		return fmt.Sprintf("attempt %d failed", s.Attempt)
	case history.Dead:
		return cleanf("became dead letter %s (%s)", fmt.Sprint(s.Letter), s.Detail)
	case history.Decision:
		return strings.TrimSuffix(cleanf("%s by %s: %s", s.Detail, s.By, s.Note), ": ")
	case history.EventFailed:
		if s.At.IsZero() {
			return display.Count(s.Attempt, "failed attempt") + " (a retry clears their times, and any quarantine)"
		}
		return "began to fail, " + display.Count(s.Attempt, "failed attempt") + " in all"
	case history.Duplicate:
		if s.Detail == "mismatch" {
			return "its id arrived again with different content, which was not processed (mismatch)"
		}
		return cleanf("arrived again (%s)", s.Detail)
	case history.CallBegan:
		return cleanf("call %s began", s.Detail)
	case history.Called:
		return cleanf("call %s", s.Detail)
	case history.Handled:
		return cleanf("%s", s.Detail)
	}
	return strings.TrimPrefix(string(s.Kind), "event_")
}

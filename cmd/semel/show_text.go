package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/story"
)

// printStory prints a paragraph for each message and event: its state, its names, its steps.
func printStory(w io.Writer, s *story.Story) {
	separator := ""
	heading := func(format string, texts ...string) {
		fmt.Fprintf(w, "%s%s\n", separator, cleanf(format, texts...))
		separator = "\n"
	}
	for _, m := range s.Messages {
		heading("message %s at %s: %s", m.ID, m.Consumer, messageState(&m))
		printNames(w, "type", m.Type, "key", m.Key, "correlation id", m.CorrelationID)
		printSteps(w, m.Steps)
		for _, l := range m.Letters {
			printNames(w, "dead letter", fmt.Sprintf("%d is %s", l.ID, l.State), "owner", l.Owner, "decided by", l.DecidedBy, "copies", fmt.Sprint(l.Copies), "from", l.Origin)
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
	for _, limit := range s.Limits {
		heading("Note: %s", limit)
	}
}

// cleanf formats the application's texts, each on one line and without terminal codes.
func cleanf(format string, texts ...string) string {
	args := make([]any, len(texts))
	for i, text := range texts {
		args[i] = oneLine(text, lineWidth)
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

func messageState(m *story.Message) string {
	switch m.State {
	case "dead":
		return "dead, waits for an operator"
	case "ready":
		return "waits for a worker"
	case "taken":
		return "in progress"
	case "delayed":
		return "waits for its next attempt at " + formatTime(m.ReadyAt)
	case "behind":
		return "waits behind " + cmp.Or(m.Behind, "an earlier message of its key")
	case "failing":
		return "failed, and has no outcome yet"
	}
	return m.State
}

func eventState(e *story.Event) string {
	switch e.State {
	case "pending":
		return "not published yet"
	case "waiting":
		return fmt.Sprintf("waits for a retry at %s after %s: %s", formatTime(e.NextAttemptAt), display.Count(int64(e.Attempts), "failed attempt"), e.Error)
	case "quarantined":
		return "quarantined, waits for an operator"
	}
	return e.State
}

// printSteps prints an error only if it differs from the one before.
func printSteps(w io.Writer, steps []story.Step) {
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
		fmt.Fprintf(w, "  %s  %s\n", formatTime(s.At), text)
	}
}

func stepText(s story.Step) string {
	switch s.Kind {
	case story.Stored:
		return "stored in the inbox"
	case story.AttemptFailed:
		return fmt.Sprintf("attempt %d failed", s.Attempt)
	case story.Dead:
		return cleanf("became dead letter %s (%s)", fmt.Sprint(s.Letter), s.Detail)
	case story.Decision:
		return strings.TrimSuffix(cleanf("%s by %s: %s", s.Detail, s.By, s.Note), ": ")
	case story.Duplicate:
		return cleanf("came again (%s)", s.Detail)
	case story.Called:
		return cleanf("call %s", s.Detail)
	case story.Handled:
		return cleanf("%s", s.Detail)
	}
	return strings.TrimPrefix(string(s.Kind), "event_")
}

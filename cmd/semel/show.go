package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/story"
)

const storyNote = `ID is a message id, an event id, a key, an aggregate id or a correlation id. Put -- before an ID that begins with a dash.
Payloads are never printed.`

func storyCodes() exitCodes {
	return exitCodes{zero: "the ID was found", one: "nothing was found, or the command failed"}
}

func showStory(ctx context.Context, c *invocation) error {
	c.needsDatabase()
	asJSON := c.flags.Bool("json", false, "print JSON; binary data as base64")
	arguments, err := c.parse()
	if err != nil {
		return err
	}
	if len(arguments) != 1 {
		return c.usage("%s needs one argument, an id or a key, but got %d", c.path, len(arguments))
	}
	return c.withDatabase(ctx, func(conn *pgx.Conn) error {
		s, err := findStory(ctx, conn, c.schema, arguments[0])
		switch {
		case errors.Is(err, story.ErrBadQuery):
			return c.usage("%s", err)
		case err != nil:
			return err
		case *asJSON:
			err = writeJSON(c.stdout, wholeStory(s))
		default:
			printStory(c.stdout, s)
		}
		if err == nil && len(s.Messages)+len(s.Events) == 0 {
			return fmt.Errorf("nothing found for %.64q: %s%s", masked(arguments[0]), activity.WhyNotFound, activity.PrefixHint(arguments[0]))
		}
		return err
	})
}

// findStory reads one snapshot, so that a message cannot move between two queries.
func findStory(ctx context.Context, conn *pgx.Conn, schemaName, id string) (s *story.Story, err error) {
	if err := schema.Check(ctx, conn, schemaName); err != nil {
		return nil, err
	}
	err = pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}, func(tx pgx.Tx) error {
		s, err = story.NewStore(schemaName).Find(ctx, tx, id)
		return err
	})
	return s, err
}

func wholeStory(s *story.Story) object {
	return object{"messages": objects(s.Messages, storyMessage), "events": objects(s.Events, storyEvent), "limits": append([]string{}, s.Limits...)}
}

func storyMessage(m story.Message) object {
	o := object{
		"consumer": m.Consumer, "id": m.ID, "state": m.State,
		"steps": objects(m.Steps, storyStep), "dead_letters": objects(m.Letters, storyLetter), "calls": objects(m.Calls, storyCall),
	}
	o.putText("type", m.Type)
	o.putText("key", m.Key)
	o.putText("correlation_id", m.CorrelationID)
	o.putText("behind", m.Behind)
	o.putTime("ready_at", m.ReadyAt)
	return o
}

func storyStep(s story.Step) object {
	o := object{"kind": s.Kind}
	o.putTime("at", s.At)
	o.putText("detail", s.Detail)
	o.putText("error", s.Error)
	o.putText("by", s.By)
	o.putText("note", s.Note)
	o.putText("process", s.Process)
	if s.Attempt != 0 {
		o["attempt"] = s.Attempt
	}
	if s.Letter != 0 {
		o["dead_letter"] = s.Letter
	}
	return o
}

func storyLetter(l story.Letter) object {
	o := object{"id": l.ID, "reason": l.Reason, "state": l.State, "attempts": l.Attempts, "copies": l.Copies}
	o.putText("owner", l.Owner)
	o.putText("error", l.Error)
	o.putText("origin", l.Origin)
	o.putText("decided_by", l.DecidedBy)
	o.putTime("created_at", l.CreatedAt)
	o.putTime("last_failed_at", l.LastFailedAt)
	o.putTime("resolved_at", l.ResolvedAt)
	return o
}

func storyCall(c story.Call) object {
	o := object{"step": c.Step, "state": c.State, "idempotency_key": c.IdempotencyKey, "attempts": c.Attempts}
	o.putText("error", c.Error)
	o.putText("resolved_by", c.ResolvedBy)
	o.putTime("created_at", c.CreatedAt)
	o.putTime("updated_at", c.UpdatedAt)
	return o
}

func storyEvent(e story.Event) object {
	o := object{
		"id": e.ID, "type": e.Type, "aggregate_type": e.AggregateType, "aggregate_id": e.AggregateID,
		"state": e.State, "attempts": e.Attempts, "steps": objects(e.Steps, storyStep),
	}
	o.putText("correlation_id", e.CorrelationID)
	o.putText("causation_id", e.CausationID)
	o.putText("source", e.Source)
	o.putText("error", e.Error)
	o.putTime("created_at", e.CreatedAt)
	o.putTime("published_at", e.PublishedAt)
	o.putTime("next_attempt_at", e.NextAttemptAt)
	return o
}

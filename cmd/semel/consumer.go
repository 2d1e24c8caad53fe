package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/tables/consumerpause"
)

func consumerCommands() []command {
	return []command{
		{name: "list", synopsis: " [flags]", summary: "List the consumers, and who has paused them.", do: consumerList},
		{
			name: "pause", synopsis: " NAME [-why REASON] -yes [flags]", summary: "Pause a consumer in all its processes.", note: pauseNote,
			exits: exitCodes{zero: "the consumer is paused, or was already", one: "-yes is missing, or the command failed"}, do: consumerPause,
		},
		{
			name: "resume", synopsis: " NAME -yes [flags]", summary: "End the pause of a consumer.", note: asApplication,
			exits: exitCodes{zero: "the consumer is resumed, or was not paused", one: "-yes is missing, or the command failed"}, do: consumerResume,
		},
		{
			name: "retire", synopsis: " NAME -yes [flags]", summary: "End the warning about a consumer that need not run any more.", note: retireNote,
			exits: exitCodes{zero: "the consumer is retired", one: "-yes is missing, the consumer runs, or the command failed"}, do: consumerRetire,
		},
	}
}

func consumerList(ctx context.Context, c *invocation) error {
	c.needsDatabase()
	asJSON := c.flags.Bool("json", false, "print JSON")
	if err := c.parseNoArguments(); err != nil {
		return err
	}
	return c.withSchema(ctx, func(conn *pgx.Conn) error {
		states, err := consumerpause.NewStore(c.schema).List(ctx, conn)
		switch {
		case err != nil:
			return err
		case *asJSON:
			return writeJSON(c.stdout, objects(states, consumerObject))
		case len(states) == 0:
			fmt.Fprintln(c.stdout, "no consumers")
			return nil
		}
		rows := make([][]string, len(states))
		for i, s := range states {
			rows[i] = []string{s.Consumer, "not paused", "", s.By, s.Reason}
			if s.Paused() {
				rows[i][1], rows[i][2] = "paused", formatTime(s.Since)
			}
		}
		return printFitted(c.stdout, []column{{"CONSUMER", 2}, {"STATE", 0}, {"SINCE", 0}, {"BY", 1}, {"WHY", 2}}, rows)
	})
}

func consumerObject(s consumerpause.State) object {
	o := object{"consumer": s.Consumer, "paused": s.Paused()}
	o.putTime("paused_at", s.Since)
	o.putText("paused_by", s.By)
	o.putText("why", s.Reason)
	return o
}

// checkConsumer returns an error for an unregistered name, so that a typo does
// not look like an empty result.
func (c *invocation) checkConsumer(ctx context.Context, conn *pgx.Conn, store dlq.Store, name string) error {
	names, err := store.Consumers(ctx, conn)
	if err != nil || slices.Contains(names, name) {
		return err
	}
	return noConsumer(name, names)
}

// noConsumer returns an error that lists the registered consumers.
func noConsumer(name string, names []string) error {
	if len(names) == 0 {
		return fmt.Errorf("no consumer %q: none has run here yet", name)
	}
	return fmt.Errorf("no consumer %q: there are %s", name, strings.Join(names, ", "))
}

// nameOr returns the name of a consumer, or its id if it is not registered.
func nameOr(name string, id int32) string {
	if name != "" {
		return name
	}
	return "consumer " + strconv.Itoa(int(id))
}

package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/health"
)

const retireNote = "A stopped consumer needs a person until it runs again or is retired. Retire one that was removed or renamed, " +
	"or that now runs with ActivityOff. This deletes nothing, and its dead letters still need a person. " +
	"If it runs again, it is watched again.\n\n" + asApplication

func consumerRetire(ctx context.Context, c *invocation) error {
	c.needsDatabase()
	byFlag := c.byFlag()
	confirmed := c.confirmFlags("consumer")
	arguments, err := c.parse()
	if err != nil {
		return err
	}
	if len(arguments) != 1 {
		return c.usage("%s needs the name of one consumer: see \"semel consumer list\"", c.path)
	}
	by, err := c.operatorName(*byFlag)
	if err != nil {
		return err
	}
	return c.withSchema(ctx, func(conn *pgx.Conn) error { return c.retire(ctx, conn, arguments[0], by, confirmed) })
}

// retire also succeeds if the consumer is retired already, so that a script may repeat it.
func (c *invocation) retire(ctx context.Context, conn *pgx.Conn, name, by string, confirmed *confirmation) error {
	if err := c.checkConsumer(ctx, conn, dlq.NewStore(c.schema), name); err != nil {
		return err
	}
	store := health.NewStore(c.schema)
	state := store.Read(ctx, conn)
	if err := state.Err(health.PartConsumers, health.PartActivity, health.PartMessages); err != nil {
		return err
	}
	i := slices.IndexFunc(state.Consumers, func(known *health.Consumer) bool { return known.Name == name })
	if i < 0 {
		return fmt.Errorf("consumer %q was just deleted", name)
	}
	consumer := state.Consumers[i]
	if consumer.Running {
		return fmt.Errorf("retire consumer %q: %w", name, health.ErrRunning)
	}
	verb, result := "would retire", errNotConfirmed
	if confirmed.yes {
		if err := store.Retire(ctx, conn, name, by); err != nil {
			return err
		}
		verb, result = "retired", nil
	}
	stored := consumer.Stored.Total()
	if confirmed.asJSON {
		o := object{"consumer": name, "retired": confirmed.yes || consumer.IsRetired(), "stored": stored}
		o.putTime("ran_until", consumer.RanUntil)
		if err := writeJSON(c.stdout, o); err != nil {
			return err
		}
		return result
	}
	fmt.Fprintf(c.stdout, "%s %s: it need not run, and is watched again if it does\n", verb, printable(name))
	if stored > 0 {
		fmt.Fprintf(c.stdout, "no process will handle its %s: see \"semel inbox list\"\n", display.Count(stored, "stored message"))
	}
	return result
}

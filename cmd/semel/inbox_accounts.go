package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// semel inbox accounts lists the accounts for which messages wait. An account is the name of a circuit breaker,
// such as that of one customer at a provider. A waiter is a message of a backlog that is the first of its key.

const accountsNote = `Each account in the list corresponds to one circuit breaker, which can cover either a single
customer account or an entire provider. An account is shown as down while its breaker is open, and
as rate limited otherwise. Its state is unknown if none of the consumer's processes is reporting
activity.

Sometimes an entire consumer is waiting, for example because a circuit breaker in Config.Gates is
open. This command does not list those consumers. Use "semel status" to see them.`

func inboxAccounts(c *invocation) runFunc {
	c.needsDatabase()
	c.takesArguments()
	consumer := c.flags.String("consumer", "", "filter by consumer `name`")
	over := c.flags.Duration("over", 5*time.Second, "`time` between the two message counts used to calculate the trend; use 0 to count only once")
	limit := c.flags.Int("limit", 100, "maximum number of rows")
	asJSON := c.flags.Bool("json", false, "print JSON")
	return func(ctx context.Context) error {
		switch {
		case *limit < 1 || *over != 0 && *over < time.Second:
			return c.usage("-limit must be at least 1, and -over 0 or at least 1s")
		case len(c.args) > 1 || len(c.args) == 1 && *consumer == "":
			return c.usage("%s takes one account at most, which needs -consumer", c.path)
		}
		return withInbox(ctx, c, *consumer, func(conn *pgx.Conn, _ inboxstore.Store) error {
			store := health.NewStore(c.schema)
			if len(c.args) == 1 {
				waiters, err := store.Waiters(ctx, conn, *consumer, c.args[0], min(*limit, math.MaxInt32))
				if err != nil {
					return err
				}
				if !*asJSON {
					noteHalts(ctx, c, conn, *consumer)
				}
				return printWaiters(c.stdout, waiters, *limit, *asJSON)
			}
			state, err := readTwice(ctx, store, conn, *over)
			if err != nil {
				return err
			}
			state.Consumers = slices.DeleteFunc(state.Consumers, func(of *health.Consumer) bool { return *consumer != "" && of.Name != *consumer })
			for _, of := range state.Consumers {
				if of.WaitsAsAWhole() && !*asJSON { // it has an outage that may hold up more than one backlog
					fmt.Fprintf(c.stdout, "all of %q is waiting, which is not counted here: see semel status\n", of.Name)
				}
			}
			if !*asJSON {
				printHalts(c.stdout, state, *consumer)
			}
			return printAccounts(c.stdout, state, *limit, *asJSON)
		})
	}
}

// readTwice reads the state, waits for the duration over, and reads it again to learn how much each backlog has
// grown. It reads only once if over is 0 or there is no backlog.
func readTwice(ctx context.Context, store health.Store, conn *pgx.Conn, over time.Duration) (*health.State, error) {
	read := func() (*health.State, error) {
		ctx, cancel := context.WithTimeout(ctx, overviewTimeout)
		defer cancel()
		state := store.Read(ctx, conn)
		return state, state.Err(health.PartConsumers, health.PartMessages)
	}
	first, err := read()
	if err != nil || over == 0 || len(first.Accounts()) == 0 {
		return first, err
	}
	select {
	case <-time.After(over):
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	second, err := read()
	second.CompareAccountBacklogs(first)
	return second, err
}

func printAccounts(w io.Writer, state *health.State, limit int, asJSON bool) error {
	accounts := state.Accounts()
	shown := accounts[:min(len(accounts), limit)]
	total := health.Count{N: int64(len(accounts)), AtLeast: slices.ContainsFunc(state.Consumers, func(c *health.Consumer) bool { return c.AccountBacklogs.HasMore })}
	switch {
	case asJSON:
		o := output.Object{"accounts": output.Objects(shown, accountObject)}
		putCount(o, "total", total)
		return output.JSON(w, o)
	case len(shown) == 0:
		fmt.Fprintln(w, "no messages are waiting for any account")
		return nil
	}
	t := output.NewTable(w, "CONSUMER", "ACCOUNT", "STATE", "WAITING", "TREND", "LONGEST WAIT")
	for _, a := range shown {
		t.Row(a.Consumer, a.Breaker, a.State, a.Messages, a.Growth.String(), output.Age(max(state.At.Sub(a.Since), 0)))
	}
	err := t.Flush()
	if total.AtLeast || len(shown) < len(accounts) {
		fmt.Fprintf(w, "\n%d of %s accounts\n", len(shown), total)
	}
	return err
}

// accountObject returns the JSON form of an account. growth is the change of its backlog's size between the two
// reads of readTwice, or null if that is unknown.
func accountObject(a health.Account) output.Object {
	o := backlogObject(a.AccountBacklog)
	o["consumer"], o["state"], o["growth"] = a.Consumer, a.State, nil
	if a.Growth.Over > 0 {
		o["growth"], o["growth_over_seconds"] = a.Growth.By, a.Growth.Over.Seconds()
	}
	if a.Outage != nil {
		o.PutText("error", a.Outage.Error)
		o.PutTime("down_since", a.Outage.BeganAt)
	}
	return o
}

func printWaiters(w io.Writer, waiters []health.Waiter, limit int, asJSON bool) error {
	switch {
	case asJSON:
		return output.JSON(w, output.Objects(waiters, waiterObject))
	case len(waiters) == 0:
		fmt.Fprintln(w, "no messages are waiting for this account")
		return nil
	}
	t := output.NewTable(w, "MESSAGE", "KEY", "TYPE", "WAITING SINCE", "BEHIND IT")
	for _, m := range waiters {
		t.Row(m.ID, string(m.Key), m.Type, output.Time(m.Since), m.Behind)
	}
	err := t.Flush()
	if len(waiters) == limit {
		fmt.Fprintln(w, "\nthere may be more: raise -limit")
	}
	return err
}

func waiterObject(m health.Waiter) output.Object {
	o := output.Object{"id": m.ID}
	o.PutText("key", string(m.Key))
	o.PutText("type", m.Type)
	o.PutTime("waits_since", m.Since)
	putCount(o, "behind", m.Behind)
	return o
}

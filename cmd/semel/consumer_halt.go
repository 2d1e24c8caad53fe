package main

import (
	"context"
	"fmt"
	"io"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/operator/health"
)

// noteHalts tells the operator which consumers have stored messages, and are paused or not running. An empty
// name means all consumers. It ignores errors, because no action depends on this note. The read may cost
// conn its connection, so call it last.
func noteHalts(ctx context.Context, c *invocation, conn *pgx.Conn, consumer string) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	printHalts(c.stdout, health.NewStore(c.schema).Read(ctx, conn), consumer)
}

func printHalts(w io.Writer, state *health.State, consumer string) {
	for _, of := range state.Consumers {
		if halt := of.Halt(); halt != "" && of.Stored.Total() > 0 && (consumer == "" || consumer == of.Name) {
			fmt.Fprintf(w, "%q is %s: its messages will wait until it is running again\n", of.Name, halt)
		}
	}
}

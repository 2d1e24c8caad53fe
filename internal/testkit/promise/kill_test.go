package promise_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/child"
)

const consumerRole child.Role[consumerArgs] = "consumer"

// consumerArgs tells the child its database, and the point at which it waits for SIGKILL.
type consumerArgs struct{ URL, Schema, HaltAt string }

const (
	beforeCommit = "BeforeTheCommit"
	afterCommit  = "AfterTheCommit"
)

// The killed process has not acknowledged its message, so a broker would deliver it again.
func TestAKilledProcessLosesAndDoublesNothing(t *testing.T) {
	t.Parallel()

	for point, want := range map[string]handler.Outcome{beforeCommit: handler.Processed, afterCommit: handler.Duplicate} {
		t.Run(point, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			process := consumerRole.Spawn(t, consumerArgs{URL: b.URL, Schema: b.Schema, HaltAt: point})
			reached, err := process.ReadLine()
			require.NoError(t, err)
			require.Equal(t, point, reached)
			process.Kill()

			outcome, err := b.consumer(t, writeInvoice).Process(t.Context(), payment("p1"))

			require.NoError(t, err)
			require.Equal(t, want, outcome)
			require.Equal(t, []string{"p1"}, b.invoices(t))
		})
	}
}

// handleUntilKilled is the work of the child.
func handleUntilKilled(ctx context.Context, args consumerArgs) error {
	child.ExitWithParent()
	haltAt := func(point string) {
		if point == args.HaltAt {
			fmt.Println(point)
			<-ctx.Done()
		}
	}
	pool, err := pgxpool.New(ctx, args.URL)
	if err != nil {
		return err
	}
	in, err := inbox.New(pool, "billing", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		err := writeInvoice(ctx, tx, msg)
		haltAt(beforeCommit)
		return err
	}, consumerConfig(args.Schema))
	if err != nil {
		return err
	}
	_, err = in.Process(ctx, payment("p1"))
	haltAt(afterCommit)
	return err
}

package promise_test

import (
	"context"
	"fmt"
	"os"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The child reads its schema, and the point at which it waits for SIGKILL, from these variables.
const (
	haltVariable   = "SEMEL_TEST_HALT"
	schemaVariable = "SEMEL_TEST_SCHEMA"
)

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
			process := child.Spawn(t, haltVariable+"="+point, schemaVariable+"="+b.Schema, services.PostgresVariable+"="+b.URL)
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
func handleUntilKilled(ctx context.Context) error {
	child.ExitWithParent()
	haltAt := func(point string) {
		if point == os.Getenv(haltVariable) {
			fmt.Println(point)
			<-ctx.Done()
		}
	}
	pool, err := pgxpool.New(ctx, os.Getenv(services.PostgresVariable))
	if err != nil {
		return err
	}
	in, err := inbox.New(pool, "billing", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		err := writeInvoice(ctx, tx, msg)
		haltAt(beforeCommit)
		return err
	}, consumerConfig(os.Getenv(schemaVariable)))
	if err != nil {
		return err
	}
	_, err = in.Process(ctx, payment("p1"))
	haltAt(afterCommit)
	return err
}

package repair_test

import (
	"context"
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A message failed once with an address in its error, and its customer was erased at once.
// Ten seconds later, the consumer wrote the key and the address from its memory.
func TestErase_ActivityInMemory(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, name := range []string{"Worker", "OnlyProcess", "OnlyProcessAfterAWrite"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if name != "Worker" {
				services.Long(t) // the erasure cannot see such a program's write coming, so it relies on a time
			}

			b := setupErase(t)
			in := b.Inbox(t, func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
				if handler.CauseFrom(ctx).Attempt == 1 {
					return errors.New("ann@example.com is busy")
				}
				return nil
			}, inbox.Config{})
			switch name {
			case "Worker":
				inboxkit.Works(t, in)
				testkit.Await(t, "the first write", func() bool { return b.Count(t, `SELECT count(*) FROM activity_processes`) == 1 })
			case "OnlyProcessAfterAWrite":
				inboxkit.RequireOutcome(t, in, inboxkit.Keyed("m0", "cus_1"), handler.Processed)
				require.NoError(t, in.FlushActivity(t.Context()))
			}
			inboxkit.RequireOutcome(t, in, inboxkit.Keyed("m1", "cus_1"), handler.Processed)

			require.True(t, b.eraseBesideProcesses(t).Complete)

			require.NoError(t, in.FlushActivity(t.Context()))
			require.Positive(t, b.Count(t, `SELECT count(*) FROM activity_messages`))
			require.Empty(t, codectest.TablesWith(t, b.Pool, b.Schema, "cus_1"))
			require.Empty(t, codectest.TablesWith(t, b.Pool, b.Schema, "ann@example.com"))
		})
	}
}

// A process is late with its write, or was killed. The erasure waits beyond the usual time, but only until it counts as dead.
func TestErase_SilentProcess(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupErase(t)
	b.Exec(t, `INSERT INTO activity_processes (id, name, started_at, seen_at) VALUES (gen_random_uuid(), 'a', now(), now() - interval '19 s')`)

	require.True(t, b.eraseBesideProcesses(t).Complete)

	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM activity_processes WHERE seen_at <= now() - interval '35 s'`))
}

package inbox_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// thenRuns returns a handler that writes its effect and then executes sql.
func thenRuns(sql string) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if err := effect(ctx, tx, msg); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, sql)
		return err
	}
}

// onlyLetter waits for a dead letter and requires that its errors contain want.
func (b *testBundle) onlyLetter(t *testing.T, want string) dlq.Letter {
	t.Helper()
	require.Eventually(t, func() bool { return b.count(t, `SELECT count(*) FROM dead_letters`) > 0 }, 3*deadline, 10*tick)
	letters := b.letters(t)
	require.Len(t, letters, 1)
	require.Contains(t, strings.Join(letters[0].Errors, "\n"), want)
	return letters[0]
}

func requireOutcome(t *testing.T, in *inbox.Inbox, msg *handler.Message, want handler.Outcome) {
	t.Helper()
	outcome, err := in.Process(t.Context(), msg)
	require.NoError(t, err)
	require.Equal(t, want, outcome)
}

// Case A6: a handler's script ended the transaction and began another one, and the
// engine committed that one. A rollback fails the attempt, and a commit makes a
// dead letter at once.
func TestSameTx_HandlerEndsTheTransaction(t *testing.T) {
	t.Parallel()

	const second = `; INSERT INTO effects VALUES ('second')`
	tests := []struct {
		name      string
		sql       string
		ordering  inbox.Ordering
		key       string
		committed bool
	}{
		{name: "RollbackBegin", sql: `ROLLBACK; BEGIN` + second},
		{name: "RollbackAndChainStored", sql: `ROLLBACK AND CHAIN` + second, ordering: inbox.ViaInbox, key: "k"},
		{name: "Commit", sql: `COMMIT`, committed: true},
		{name: "CommitBegin", sql: `COMMIT; BEGIN` + second, committed: true},
		{name: "CommitThenError", sql: `COMMIT; BEGIN; SELECT 1/0`, committed: true},
		{name: "CommitThenConnectionLost", sql: `COMMIT; SELECT pg_terminate_backend(pg_backend_pid())`, committed: true},
		{name: "CommitStrict", sql: `END AND CHAIN` + second, ordering: inbox.Strict, key: "k", committed: true},
		{name: "CommitStored", sql: `COMMIT; BEGIN` + second, ordering: inbox.ViaInbox, committed: true},
		{name: "CommitStoredInOrder", sql: `COMMIT; BEGIN` + second, ordering: inbox.ViaInbox, key: "k", committed: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			cfg, msg := inbox.Config{Ordering: tt.ordering}, keyed("evt_1", tt.key)
			in := b.inbox(t, thenRuns(tt.sql), cfg)
			stop := works(t, in)
			_, err := in.Process(t.Context(), msg)
			require.NoError(t, err)

			text, attempts, effects := "began another one", 3, 0
			if tt.committed {
				text, attempts, effects = "its earlier writes are committed", 1, 1
			}
			letter := b.onlyLetter(t, text)
			stop()
			require.Equal(t, attempts, letter.Attempts)
			require.Equal(t, handler.Dead, b.outcomeOf(t, "evt_1"))
			requireOutcome(t, in, msg, handler.Duplicate)
			require.Equal(t, effects, b.effects(t, "evt_1"))
			require.Zero(t, b.effects(t, "second"))

			outcome, err := in.Replay(t.Context(), letter.ID)
			require.NoError(t, err)
			require.Equal(t, handler.Dead, outcome)
			require.Equal(t, dlq.Open, b.onlyLetter(t, text).State)
			outcome, err = b.inbox(t, effect, cfg).Replay(t.Context(), letter.ID)
			require.NoError(t, err)
			require.Equal(t, handler.Processed, outcome)
			require.Zero(t, b.inboxRows(t))
		})
	}
}

// The check distinguishes an ended transaction from a removed marker, also
// behind a pooler and without prepared statements.
func TestSameTx_BehindPgBouncer(t *testing.T) {
	t.Parallel()

	b := setup(t)
	url := b.PgBouncer(t)
	for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeCacheDescribe, pgx.QueryExecModeExec, pgx.QueryExecModeSimpleProtocol} {
		config, err := pgxpool.ParseConfig(url)
		require.NoError(t, err)
		config.ConnConfig.DefaultQueryExecMode = mode
		pool, err := pgxpool.NewWithConfig(t.Context(), config)
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		in := b.inboxOn(t, pool, fmt.Sprint("mode", int(mode)), func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			_, err := tx.Exec(ctx, msg.ID)
			return err
		}, inbox.Config{})

		requireOutcome(t, in, message(`RESET ALL`), handler.Processed)
		requireOutcome(t, in, message(`SAVEPOINT s; ROLLBACK TO s`), handler.Processed)
		requireOutcome(t, in, message(`ROLLBACK; BEGIN`), handler.Dead)
		requireOutcome(t, in, message(`COMMIT; BEGIN`), handler.Dead)
	}
}

// Case A6: after a handler's ROLLBACK, its writes autocommitted in every
// attempt. A later statement is refused, and a script that has committed is not
// repeated.
func TestSameTx_WritesAfterRollback(t *testing.T) {
	t.Parallel()

	b := setup(t)
	requireOutcome(t, b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, _ = tx.Exec(ctx, `ROLLBACK`)
		return effect(ctx, tx, msg)
	}, inbox.Config{}), message("evt_1"), handler.Dead)
	require.Zero(t, b.effects(t, "evt_1"))
	b.onlyLetter(t, "ended by the handler")

	requireOutcome(t, b.inbox(t, thenRuns(`ROLLBACK; INSERT INTO effects VALUES ('script')`), inbox.Config{}), message("evt_2"), handler.Dead)
	require.Equal(t, 1, b.effects(t, "script"))
}

// Case A6: a handler committed, and its dead letter could not be written at once. The
// next delivery writes it, instead of being a duplicate.
func TestSameTx_CommitIsRemembered(t *testing.T) {
	t.Parallel()

	b := setup(t)
	repair := b.trigger(t, `TRIGGER refuse BEFORE INSERT ON dead_letters`, `RAISE 'not here'`)
	in := b.inbox(t, thenRuns(`COMMIT; BEGIN`), inbox.Config{})
	_, err := in.Process(t.Context(), message("evt_1"))
	require.ErrorIs(t, err, inbox.ErrOutage)
	repair()

	requireOutcome(t, in, message("evt_1"), handler.Dead)
	b.onlyLetter(t, "its earlier writes are committed")
}

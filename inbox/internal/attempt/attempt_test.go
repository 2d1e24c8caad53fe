package attempt_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/attempt"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/tables/stored"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

func TestRun(t *testing.T) {
	t.Parallel()

	type kinds = []result.Kind
	tests := []struct {
		name     string
		earlier  []byte   // ids that are handled already
		actions  []string // of the items with the ids 0, 1, ...
		want     kinds
		wantRows int
	}{
		{name: "OneCommits", actions: []string{"ok"}, want: kinds{result.Committed}, wantRows: 1},
		{name: "OneFails", actions: []string{"fail"}, want: kinds{result.HandlerFailed}},
		{name: "OneIsDuplicate", earlier: []byte{0}, actions: []string{"ok"}, want: kinds{result.Recorded}, wantRows: 1},
		{name: "AllCommit", actions: []string{"ok", "ok", "ok"}, want: kinds{result.Committed, result.Committed, result.Committed}, wantRows: 3},
		{name: "FailureUndoesOthers", actions: []string{"ok", "fail", "ok"}, want: kinds{result.Undone, result.Undone, result.Undone}},
		{name: "DuplicateIsFinal", earlier: []byte{1}, actions: []string{"ok", "ok", "ok"}, want: kinds{result.Committed, result.Recorded, result.Committed}, wantRows: 3},
		{name: "CommitFailsForAll", actions: []string{"ok", "violate"}, want: kinds{result.Undone, result.Undone}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			for _, id := range tt.earlier {
				b.runner.Run(t.Context(), []*attempt.Item{b.job(id, "ok")}, make([]result.Result, 1))
			}
			items, results := make([]*attempt.Item, len(tt.actions)), make([]result.Result, len(tt.actions))
			for i, action := range tt.actions {
				items[i] = b.job(byte(i), action)
			}

			b.runner.Run(t.Context(), items, results)

			for i, res := range results {
				require.Equal(t, tt.want[i], res.Kind, "job %d: %v", i, res.Err)
				require.Equal(t, res.Err == nil, res.Outcome == handler.Processed, "job %d", i)
			}
			require.Zero(t, b.Pool.Stat().AcquiredConns())
			var effects, transactions, records int
			require.NoError(t, b.Pool.QueryRow(t.Context(),
				`SELECT count(*), count(DISTINCT tx), (SELECT count(*) FROM processed_messages) FROM effects`).Scan(&effects, &transactions, &records))
			require.Equal(t, tt.wantRows, effects)
			require.Equal(t, tt.wantRows, records)
			require.Equal(t, tt.wantRows, b.afterCommits)
			require.LessOrEqual(t, transactions, len(tt.earlier)+1)
		})
	}
}

type testBundle struct {
	*pgtest.DB
	runner       *attempt.Runner
	afterCommits int
}

func setup(t *testing.T) *testBundle {
	t.Helper()
	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `CREATE TABLE effects (id text UNIQUE DEFERRABLE INITIALLY DEFERRED, tx bigint DEFAULT txid_current())`)
	require.NoError(t, err)
	return &testBundle{DB: db, runner: newRunner(t, db, db.Pool)}
}

func newRunner(t *testing.T, db *pgtest.DB, pool *pgxpool.Pool) *attempt.Runner {
	t.Helper()
	runner := attempt.New(attempt.Config{
		Pool: primary.Watch(pool), Schema: db.Schema, Consumer: "shipping", Handler: handle,
		HandlerTimeout: time.Minute, LockTimeout: time.Minute, StatementTimeout: time.Minute,
	}, stored.New(db.Schema, time.Minute).Of(dedup.ConsumerID("shipping")))
	runner.BatchTime = time.Minute
	runner.SetBatchLockTimeout(10 * time.Millisecond)
	require.NoError(t, runner.ReadSettings(t.Context(), pool))
	return runner
}

func (b *testBundle) job(id byte, action string) *attempt.Item {
	msg := &handler.Message{ID: fmt.Sprint("evt_", id), Type: action}
	return &attempt.Item{
		Identity: attempt.Identity{ID: dedup.ID{1, id}}, Message: msg,
		Plan: &result.Plan{}, Failures: &result.Failures{}, Context: context.Background(), Hooks: hooks{b},
	}
}

func handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	const insert = `INSERT INTO effects (id) VALUES ($1)`
	_, err := tx.Exec(ctx, insert, msg.ID)
	switch msg.Type {
	case "fail":
		err = errors.New("no")
	case "violate":
		_, err = tx.Exec(ctx, insert, msg.ID)
	}
	return err
}

type hooks struct{ bundle *testBundle }

func (hooks) Call(ctx context.Context, f handler.Func, tx pgx.Tx, msg *handler.Message) result.Result {
	return result.Failure(ctx, result.HandlerFailed, f(ctx, tx, msg))
}

func (hooks) Guard(_ context.Context, steps func(attempt.Caller)) result.Result {
	steps(unguarded{})
	return result.Result{}
}

type unguarded struct{}

func (unguarded) Call(ctx context.Context, it *attempt.Item, f handler.Func, tx pgx.Tx, msg *handler.Message) result.Result {
	return it.Hooks.Call(ctx, f, tx, msg)
}

func (h hooks) AfterCommit(context.Context, *handler.Cause) { h.bundle.afterCommits++ }
func (hooks) Reached(context.Context, attempt.Point, int)   {}

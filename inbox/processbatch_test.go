package inbox_test

import (
	"context"
	"errors"
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

func TestProcessBatch_KeepsTheOrderOfAKey(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `ALTER TABLE effects ADD COLUMN n serial`)
	var msgs []*handler.Message
	for i := range 60 {
		msgs = append(msgs, keyed(strconv.Itoa(i), strconv.Itoa(i%6)))
	}

	processAll(t, b.inbox(t, effect, inbox.Config{MaxBatch: 4, MaxInFlight: 25}), msgs...)

	require.Equal(t, 54, b.count(t, `SELECT count(*) FROM effects a JOIN effects b ON b.message_id::int = a.message_id::int + 6 AND b.n > a.n`))
}

func TestProcessBatch_UnsettledMessageBlocksItsKey(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE disk_full; END $$`)
	b.exec(t, `CREATE TRIGGER refuse BEFORE INSERT ON processed_messages FOR EACH ROW WHEN (NEW.message_text = 'a1') EXECUTE FUNCTION refuse()`)
	in := b.inbox(t, effect, inbox.Config{MaxBatch: 10, MaxInFlight: 3})

	results, err := in.ProcessBatch(t.Context(), []*handler.Message{keyed("a1", "a"), keyed("b1", "b"), keyed("a2", "a"), keyed("a3", "a")})

	require.ErrorIs(t, err, inbox.ErrOutage)
	require.Equal(t, []inbox.Result{{Err: err}, {Outcome: handler.Processed}}, results[:2])
	require.ErrorIs(t, results[2].Err, inbox.ErrNotStarted)
	require.ErrorIs(t, results[3].Err, inbox.ErrNotStarted)
	require.Equal(t, 1, b.count(t, `SELECT count(*) FROM effects`))

	results, err = in.ProcessBatch(t.Context(), []*handler.Message{message("c"), nil})
	require.ErrorContains(t, err, "message is nil")
	require.Equal(t, []inbox.Result{{Err: err}, {Err: err}}, results)
}

func TestBatchFunc(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name      string
		second    func(context.Context) error // runs for m1
		usesAfter bool                        // middleware queries after the handler
		wantCalls []int
		want      handler.Outcome // of m1
	}{
		{name: "OneCall", wantCalls: []int{3}, want: handler.Processed},
		{name: "MiddlewareNeedsTheEffect", usesAfter: true, wantCalls: []int{1, 1, 1}, want: handler.Processed},
		{name: "OneFails", wantCalls: []int{3, 1, 1, 1}, want: handler.Dead, second: func(context.Context) error {
			return handler.Permanent(errors.New("refused"))
		}},
		{name: "OneIsSkipped", wantCalls: []int{3}, want: handler.Skipped, second: func(ctx context.Context) error {
			handler.CauseFrom(ctx).End(handler.Skipped)
			return nil
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			var calls []int
			h := handler.Batch(func(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) error {
				calls = append(calls, len(msgs))
				errs := make(handler.BatchErrors, len(msgs))
				for i, msg := range msgs {
					if errs[i] = effect(ctx, tx, msg); msg.ID == "m1" && tt.second != nil {
						errs[i] = tt.second(handler.ContextOf(ctx, msg))
					}
				}
				return errs
			})
			in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				err := h(ctx, tx, msg)
				if err == nil && tt.usesAfter {
					_, err = tx.Exec(ctx, `UPDATE effects SET attempt = 2 WHERE message_id = $1`, msg.ID)
				}
				return err
			}, inbox.Config{MaxBatch: 10, Workers: 1})

			outcomes := processAll(t, in, distinctKeys(3)...)

			require.Equal(t, []handler.Outcome{handler.Processed, tt.want, handler.Processed}, outcomes)
			require.Equal(t, tt.wantCalls, calls)
			require.Equal(t, int(tt.want), b.count(t, `SELECT outcome FROM processed_messages WHERE message_text = 'm1'`))
			require.Equal(t, []int{1, 1}, []int{b.effects(t, "m0"), b.effects(t, "m2")})
		})
	}
}

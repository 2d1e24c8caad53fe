package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// distinctKeys returns the messages m0, m1, ..., whose keys sort in that order.
func distinctKeys(n int) []*handler.Message {
	msgs := make([]*handler.Message, n)
	for i := range msgs {
		msgs[i] = keyed("m"+strconv.Itoa(i), fmt.Sprintf("%04d", i))
	}
	return msgs
}

func processAll(t *testing.T, in *inbox.Inbox, msgs ...*handler.Message) []handler.Outcome {
	t.Helper()
	results, err := in.ProcessBatch(t.Context(), msgs)
	require.NoError(t, err)
	outcomes := make([]handler.Outcome, len(results))
	for i, r := range results {
		outcomes[i] = r.Outcome
	}
	return outcomes
}

func (b *testBundle) effectTransactions(t *testing.T) int {
	t.Helper()
	return b.count(t, `SELECT count(DISTINCT xmin::text) FROM effects`)
}

func TestBatch_DuplicatesAreFinal(t *testing.T) {
	t.Parallel()

	b, msgs := setup(t), distinctKeys(5)
	in := b.inbox(t, effect, inbox.Config{MaxBatch: 10})
	msgs[2].Variant = "v1"
	processAll(t, in, msgs[:3]...)
	msgs[1].Payload = []byte("changed")
	msgs[2].Payload, msgs[2].Variant = []byte("other shape"), "v2"

	outcomes := processAll(t, in, msgs...)

	require.Equal(t, []handler.Outcome{handler.Duplicate, handler.Mismatch, handler.Duplicate, handler.Processed, handler.Processed}, outcomes)
	require.Equal(t, 5, b.count(t, `SELECT count(*) FROM effects JOIN processed_messages ON message_text = effects.message_id`))
	require.Equal(t, 2, b.effectTransactions(t))
	require.Len(t, b.letters(t), 1)
	require.Equal(t, inbox.Stats{Processed: 5, Duplicates: 2, Mismatches: 1, Batches: 2, Batched: 8}, in.Stats())
}

func TestBatch_SameResultsAsSingleRuns(t *testing.T) {
	t.Parallel()

	run := func(sql string) handler.Func {
		return func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
			_, _ = tx.Exec(ctx, sql)
			return nil
		}
	}
	returns := func(err error) handler.Func {
		return func(context.Context, pgx.Tx, *handler.Message) error { return err }
	}
	tests := map[string]handler.Func{
		"Fails":             returns(errors.New("refused")),
		"Permanent":         returns(handler.Permanent(errors.New("refused"))),
		"Cancelled":         returns(context.Canceled),
		"Panics":            func(context.Context, pgx.Tx, *handler.Message) error { panic("bug") },
		"IgnoresFailure":    run(`SELECT 1/0`),
		"Commits":           run(`COMMIT`),
		"RollsBack":         run(`ROLLBACK AND CHAIN`),
		"LosesConnection":   run(`SELECT pg_terminate_backend(pg_backend_pid())`),
		"ViolatesAtCommit":  run(`INSERT INTO checked_late VALUES (1), (1)`),
		"BreaksItsNeighbor": run(`SET TRANSACTION READ ONLY`),
		"Slow":              run(`SELECT pg_sleep(1.1)`),
	}
	for name, misbehave := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.exec(t, `CREATE TABLE checked_late (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)`)
			history := func(maxBatch int) (facts []any, undone int64) {
				consumer := "batch" + strconv.Itoa(maxBatch)
				b.exec(t, `DELETE FROM effects`)
				in := b.inboxOn(t, b.Pool, consumer, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
					if err := effect(ctx, tx, msg); err != nil || msg.ID != "m1" {
						return err
					}
					return misbehave(ctx, tx, msg)
				}, inbox.Config{MaxBatch: maxBatch, Retry: inbox.Retry{Attempts: 2}})
				facts = append(facts, processAll(t, in, distinctKeys(3)...), in.Stats().FailedAttempts, b.effects(t, "m1"))
				require.Equal(t, []int{1, 1}, []int{b.effects(t, "m0"), b.effects(t, "m2")})
				for _, l := range b.letters(t) {
					if l.Consumer == consumer {
						facts = append(facts, l.Message.ID, l.Reason, l.Attempts, l.Errors[0])
					}
				}
				return facts, in.Stats().BatchesUndone
			}

			want, _ := history(1)
			got, undone := history(10)

			require.Equal(t, want, got)
			require.EqualValues(t, 1, undone)
		})
	}
}

// A handler that closes the engine's cursor can commit the claims of neighbours that never ran.
func TestBatch_HandlerDefeatsTheGuard(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
		_, err := tx.Exec(ctx, `CLOSE ALL; COMMIT`)
		return err
	}, inbox.Config{MaxBatch: 10})

	require.Equal(t, []handler.Outcome{handler.Dead, handler.Dead}, processAll(t, in, distinctKeys(2)...))
	require.Len(t, b.letters(t), 2)
}

// Case D10: a batch has one id twice, and another process has the same ids in opposite
// order. Each message has one effect, without a deadlock.
func TestBatch_OverlappingIDs(t *testing.T) {
	t.Parallel()

	b := setup(t)
	forward := []*handler.Message{message("m0")}
	for i := range 50 {
		forward = append(forward, message("m"+strconv.Itoa(i)))
	}
	backward := slices.Clone(forward)
	slices.Reverse(backward)
	var running sync.WaitGroup
	var errs [2]error
	var stats [2]inbox.Stats
	for i, msgs := range [][]*handler.Message{forward, backward} {
		in := b.inbox(t, effect, inbox.Config{MaxBatch: 100, Workers: 1})
		running.Go(func() {
			_, errs[i] = in.ProcessBatch(t.Context(), msgs)
			stats[i] = in.Stats()
		})
	}
	running.Wait()

	for i := range errs {
		require.NoError(t, errs[i])
		require.EqualValues(t, 50, stats[i].Batched)
		require.Zero(t, stats[i].Reruns+stats[i].FailedAttempts)
	}
	require.Equal(t, 50, b.count(t, `SELECT count(*) FROM effects`))
	require.Equal(t, 50, b.count(t, `SELECT count(DISTINCT message_id) FROM effects`))
}

// Case D11: one message of 100 fails, and the process restarts before it acknowledges.
// The other 99 have one effect each, and the failed one is retried.
func TestBatch_FailureAndRestart(t *testing.T) {
	t.Parallel()

	b := setup(t)
	cfg := inbox.Config{MaxBatch: 100, QuickAttempts: 1, Retry: inbox.Retry{Attempts: 5, Delay: time.Millisecond}}
	first := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID == "m50" {
			return errors.New("refused")
		}
		return effect(ctx, tx, msg)
	}, cfg)
	require.Equal(t, handler.Stored, processAll(t, first, distinctKeys(100)...)[50])
	require.Equal(t, 99, b.count(t, `SELECT count(*) FROM effects`))

	restarted := b.inbox(t, effect, cfg)
	require.Equal(t, slices.Repeat([]handler.Outcome{handler.Duplicate}, 100), processAll(t, restarted, distinctKeys(100)...))
	works(t, restarted)

	require.Eventually(t, func() bool { return b.effects(t, "m50") == 1 }, deadline, tick)
	require.Equal(t, 100, b.count(t, `SELECT count(*) FROM effects`))
}

func TestBatch_StoredInbox(t *testing.T) {
	t.Parallel()

	for _, ordering := range []inbox.Ordering{inbox.PerKey, inbox.ViaInbox} {
		t.Run(ordering.String(), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			var in *inbox.Inbox
			in = b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				for s := in.Stats(); s.Processed == 0 && s.Waiting < 10 && ctx.Err() == nil; s = in.Stats() {
					time.Sleep(tick)
				}
				return effect(ctx, tx, msg)
			}, inbox.Config{MaxBatch: 10, Workers: 1, Ordering: ordering})
			_, err := in.StoreAll(t.Context(), distinctKeys(11))
			require.NoError(t, err)

			works(t, in)

			require.Eventually(t, func() bool { return b.inboxRows(t) == 0 }, deadline, tick)
			require.Equal(t, 11, b.count(t, `SELECT count(*) FROM effects`))
			require.Equal(t, 2, b.effectTransactions(t))
		})
	}
}

func TestBatch_RunsAlone(t *testing.T) {
	t.Parallel()

	tests := map[string]func(*inbox.Config, *handler.Message){
		"SizeOne": func(cfg *inbox.Config, _ *handler.Message) { cfg.MaxBatch = 1 },
		"Large":   func(_ *inbox.Config, msg *handler.Message) { msg.Payload = make([]byte, 256<<10+1) },
		"Suspect": func(_ *inbox.Config, msg *handler.Message) { msg.Origin.Redelivered = true },
		"SameKey": func(_ *inbox.Config, msg *handler.Message) { msg.Key = []byte("0000") },
		"Prepare": func(cfg *inbox.Config, _ *handler.Message) {
			cfg.Prepare = func(context.Context, *handler.Message) error { return nil }
		},
	}
	for name, change := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, cfg, msgs := setup(t), inbox.Config{MaxBatch: 10}, distinctKeys(2)
			change(&cfg, msgs[1])

			processAll(t, b.inbox(t, effect, cfg), msgs...)

			require.Equal(t, 2, b.effectTransactions(t))
		})
	}
}

// One caller cancels while its neighbour's handler runs. Only that caller gets an error.
func TestBatch_CallerCancels(t *testing.T) {
	t.Parallel()

	type callerKey struct{}
	b, release := setup(t), make(chan struct{})
	impatient, cancel := context.WithCancel(t.Context())
	defer cancel()
	in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		switch {
		case ctx.Value(callerKey{}) != msg.ID:
			panic("the context of another caller")
		case msg.ID == "m0":
			<-release
		case impatient.Err() == nil:
			cancel()
			<-ctx.Done()
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{MaxBatch: 10, Workers: 1})
	var running sync.WaitGroup
	var errs [3]error
	for i, ctx := range []context.Context{t.Context(), t.Context(), impatient} {
		msg := distinctKeys(3)[i]
		running.Go(func() { _, errs[i] = in.Process(context.WithValue(ctx, callerKey{}, msg.ID), msg) })
		require.Eventually(t, func() bool { return in.Stats().Running == 1 && in.Stats().Waiting == i }, deadline, tick)
	}

	close(release)
	running.Wait()

	require.NoError(t, errors.Join(errs[:2]...))
	require.ErrorIs(t, errs[2], context.Canceled)
	require.Equal(t, []int{1, 0}, []int{b.effects(t, "m1"), b.effects(t, "m2")})
	require.Equal(t, inbox.Stats{Processed: 2, Batches: 1, Batched: 2, BatchesUndone: 1}, in.Stats())
}

// A trigger moves one claim into another table, so the INSERT does not count it. That
// uncommitted row must not make the message a duplicate.
func TestBatch_RedirectedClaimIsNoDuplicate(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `CREATE TABLE moved () INHERITS (processed_messages)`)
	b.exec(t, `CREATE FUNCTION move() RETURNS trigger LANGUAGE plpgsql AS $$
		BEGIN INSERT INTO moved SELECT NEW.*; RETURN NULL; EXCEPTION WHEN unique_violation THEN RETURN NULL; END $$`)
	b.exec(t, `CREATE TRIGGER move BEFORE INSERT ON processed_messages FOR EACH ROW WHEN (NEW.message_text = 'm1') EXECUTE FUNCTION move()`)

	results, err := b.inbox(t, effect, inbox.Config{MaxBatch: 10}).ProcessBatch(t.Context(), distinctKeys(2))

	require.ErrorIs(t, err, inbox.ErrOutage)
	require.Equal(t, []inbox.Result{{Outcome: handler.Processed}, {Err: err}}, results)
	require.Zero(t, b.count(t, `SELECT count(*) FROM moved`))
}

package inbox_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

func (b *testBundle) effectTransactions(t *testing.T) int {
	t.Helper()
	return b.Count(t, `SELECT count(DISTINCT xmin::text) FROM effects`)
}

func TestBatch_DuplicatesAreFinal(t *testing.T) {
	t.Parallel()

	b, msgs := setup(t), distinctKeys(5)
	in := b.Inbox(t, effect, inbox.Config{MaxBatch: 10})
	msgs[2].Variant = "v1"
	processAll(t, in, msgs[:3]...)
	msgs[1].Payload = []byte("changed")
	msgs[2].Payload, msgs[2].Variant = []byte("other shape"), "v2"

	outcomes := processAll(t, in, msgs...)

	require.Equal(t, []handler.Outcome{handler.Duplicate, handler.Mismatch, handler.Duplicate, handler.Processed, handler.Processed}, outcomes)
	require.Equal(t, 5, b.Count(t, `SELECT count(*) FROM effects JOIN processed_messages ON message_text = effects.message_id`))
	require.Equal(t, 2, b.effectTransactions(t))
	require.Len(t, b.Letters(t), 1)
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
			b.Exec(t, `CREATE TABLE checked_late (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)`)
			newInbox := b.InboxOn
			if name == "Slow" {
				newInbox = (&inboxkit.Bundle{DB: b.DB, Events: b.Events}).InboxOn // keeps the time limit of batches
			}
			history := func(maxBatch int) (facts []any, undone int64) {
				consumer := "batch" + strconv.Itoa(maxBatch)
				b.Exec(t, `DELETE FROM effects`)
				in := newInbox(t, b.Pool, consumer, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
					if err := effect(ctx, tx, msg); err != nil || msg.ID != "m1" {
						return err
					}
					return misbehave(ctx, tx, msg)
				}, inbox.Config{MaxBatch: maxBatch, Retry: inbox.Retry{Attempts: 2}})
				facts = append(facts, processAll(t, in, distinctKeys(3)...), in.Stats().FailedAttempts, b.Effects(t, "m1"))
				require.Equal(t, []int{1, 1}, []int{b.Effects(t, "m0"), b.Effects(t, "m2")})
				for _, l := range b.Letters(t) {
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
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
		_, err := tx.Exec(ctx, `CLOSE ALL; COMMIT`)
		return err
	}, inbox.Config{MaxBatch: 10})

	require.Equal(t, []handler.Outcome{handler.Dead, handler.Dead}, processAll(t, in, distinctKeys(2)...))
	require.Len(t, b.Letters(t), 2)
}

// A batch has one id twice, and another process has the same ids in opposite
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
		in := b.Inbox(t, effect, inbox.Config{MaxBatch: 100, Workers: 1})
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
	require.Equal(t, 50, b.Count(t, `SELECT count(*) FROM effects`))
	require.Equal(t, 50, b.Count(t, `SELECT count(DISTINCT message_id) FROM effects`))
}

// One message of 100 fails, and the process restarts before it acknowledges.
// The other 99 have one effect each, and the failed one is retried.
func TestBatch_FailureAndRestart(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	cfg := inbox.Config{MaxBatch: 100, QuickAttempts: 1, Retry: inbox.Retry{Attempts: 5, Delay: time.Millisecond}}
	first := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID == "m50" {
			return errors.New("refused")
		}
		return effect(ctx, tx, msg)
	}, cfg)
	require.Equal(t, handler.Stored, processAll(t, first, distinctKeys(100)...)[50])
	require.Equal(t, 99, b.Count(t, `SELECT count(*) FROM effects`))

	restarted := b.Inbox(t, effect, cfg)
	require.Equal(t, slices.Repeat([]handler.Outcome{handler.Duplicate}, 100), processAll(t, restarted, distinctKeys(100)...))
	works(t, restarted)

	testkit.AwaitWithin(t, "the effect of m50", deadline, func() bool { return b.Effects(t, "m50") == 1 })
	require.Equal(t, 100, b.Count(t, `SELECT count(*) FROM effects`))
}

func TestBatch_StoredInbox(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, ordering := range []inbox.Ordering{inbox.BestEffort, inbox.ViaInbox} {
		t.Run(ordering.String(), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			var in *inbox.Inbox
			in = b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				for s := in.Stats(); s.Processed == 0 && s.Waiting < 10 && ctx.Err() == nil; s = in.Stats() {
					time.Sleep(tick)
				}
				return effect(ctx, tx, msg)
			}, inbox.Config{MaxBatch: 10, Workers: 1, Ordering: ordering})
			_, err := in.StoreAll(t.Context(), distinctKeys(11))
			require.NoError(t, err)

			works(t, in)

			testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
			require.Equal(t, 11, b.Count(t, `SELECT count(*) FROM effects`))
			require.Equal(t, 2, b.effectTransactions(t))
		})
	}
}

func TestBatch_RunsAlone(t *testing.T) {
	t.Parallel()
	services.Slow(t)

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

			processAll(t, b.Inbox(t, effect, cfg), msgs...)

			require.Equal(t, 2, b.effectTransactions(t))
		})
	}
}

// One caller cancels while its neighbour's handler runs. Only that caller gets an error.
func TestBatch_CallerCancels(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	type callerKey struct{}
	b, release := setup(t), make(chan struct{})
	impatient, cancel := context.WithCancel(t.Context())
	defer cancel()
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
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
	require.Equal(t, []int{1, 0}, []int{b.Effects(t, "m1"), b.Effects(t, "m2")})
	require.Equal(t, inbox.Stats{Processed: 2, Batches: 1, Batched: 2, BatchesUndone: 1}, in.Stats())
}

// A trigger moves one claim into another table, so the INSERT does not count it. That
// uncommitted row must not make the message a duplicate.
func TestBatch_RedirectedClaimIsNoDuplicate(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `CREATE TABLE moved () INHERITS (processed_messages)`)
	b.Exec(t, `CREATE FUNCTION move() RETURNS trigger LANGUAGE plpgsql AS $$
		BEGIN INSERT INTO moved SELECT NEW.*; RETURN NULL; EXCEPTION WHEN unique_violation THEN RETURN NULL; END $$`)
	b.Exec(t, `CREATE TRIGGER move BEFORE INSERT ON processed_messages FOR EACH ROW WHEN (NEW.message_text = 'm1') EXECUTE FUNCTION move()`)

	results, err := b.Inbox(t, effect, inbox.Config{MaxBatch: 10}).ProcessBatch(t.Context(), distinctKeys(2))

	require.ErrorIs(t, err, inbox.ErrOutage)
	require.Equal(t, []inbox.Result{{Outcome: handler.Processed}, {Err: err}}, results)
	require.Zero(t, b.Count(t, `SELECT count(*) FROM moved`))
}

func TestBatch_QueryModes(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, mode := range []string{"cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()

			b, msgs := setup(t), distinctKeys(4)
			url := b.URL
			if mode != "describe_exec" { // pgx does not support it behind a pooler
				url = b.PgBouncerFor(t, mode)
			}
			in := b.InboxOn(t, inboxkit.PoolThrough(t, url, "&default_query_exec_mode="+mode), "shipping", effect, inbox.Config{MaxBatch: 100})
			msgs[0].ID, msgs[1].ID = outbox.NewID(), outbox.NewID() // a UUID is stored without a text
			msgs[2].ID, msgs[3].Variant = `{"it's",\ NULL}`, "NULL"
			processAll(t, in, msgs[:2]...)

			processAll(t, in, msgs...)

			require.Equal(t, inbox.Stats{Processed: 4, Duplicates: 2, Batches: 2, Batched: 6}, in.Stats())
			require.Equal(t, 2, b.Count(t, `SELECT count(*) FROM processed_messages WHERE message_text = $1 OR variant = 'NULL'`, msgs[2].ID))
		})
	}
}

// Each event has its own message as its cause. An undone batch leaves no event and no callback.
func TestBatch_WritesEvents(t *testing.T) {
	t.Parallel()

	b, woken, msgs := setup(t), 0, distinctKeys(6)
	writer := outbox.NewWriter(b.Schema).AfterCommit(func() { woken++ })
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID == "m5" {
			return handler.Permanent(errors.New("refused"))
		}
		return writer.Write(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: msg.ID, Type: "OrderPaid"})
	}, inbox.Config{MaxBatch: 10, Workers: 1})

	processAll(t, in, msgs[:3]...)
	processAll(t, in, msgs[3:]...)

	require.Equal(t, 5, woken)
	require.Equal(t, 5, b.Count(t, `SELECT count(*) FROM outbox WHERE causation_id = aggregateid`))
}

// Versions of one entity have different keys, so they share a batch. The older version's
// postponed function must not write after the handler of the newer one.
func TestBatch_VersionGuard(t *testing.T) {
	t.Parallel()

	b, msgs := setup(t), distinctKeys(3)
	msgs[0].Version, msgs[1].Version, msgs[2].Version = 1, 3, 2
	write := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, err := tx.Exec(ctx, `UPDATE balances SET amount = $1`, msg.Version)
		return err
	}
	created := handler.Batch(func(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) error { return write(ctx, tx, msgs[0]) })
	guard := dedup.NewStore(b.Schema).VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, Entity: func(*handler.Message) []byte { return []byte("account") }})
	in := b.Inbox(t, guard(func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.Version == 1 {
			return created(ctx, tx, msg)
		}
		return write(ctx, tx, msg)
	}), inbox.Config{MaxBatch: 10})

	require.Equal(t, []handler.Outcome{handler.Processed, handler.Processed, handler.Superseded}, processAll(t, in, msgs...))
	require.Equal(t, 3, b.Count(t, `SELECT amount FROM balances`))
}

// A message and a possible copy under its alias share a batch. Only one takes effect.
func TestBatch_AliasOfANeighbor(t *testing.T) {
	t.Parallel()

	b, msgs := setup(t), distinctKeys(2)
	msgs[0].AliasID, msgs[0].Payload = "m1", msgs[1].Payload

	outcomes := processAll(t, b.Inbox(t, effect, inbox.Config{MaxBatch: 10, Workers: 1}), msgs...)

	require.ElementsMatch(t, []handler.Outcome{handler.Processed, handler.Dead}, outcomes)
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM effects`))
}

func TestBatch_StrictStaysBehindTheInbox(t *testing.T) {
	t.Parallel()

	b, msgs := setup(t), distinctKeys(3)
	in := b.Inbox(t, effect, inbox.Config{MaxBatch: 10, Ordering: inbox.Strict})
	_, err := in.Store(t.Context(), keyed("earlier", string(msgs[1].Key)))
	require.NoError(t, err)

	require.Equal(t, []handler.Outcome{handler.Processed, handler.Stored, handler.Processed}, processAll(t, in, msgs...))
	require.Zero(t, b.Effects(t, "m1"))
}

// Semel doctor must not recommend MaxBatch to a consumer with Prepare.
func TestBatch_RecordsItsSetting(t *testing.T) {
	t.Parallel()

	b := setup(t)
	prepare := func(context.Context, *handler.Message) error { return nil }
	for want, cfg := range map[int]inbox.Config{7: {MaxBatch: 7}, 0: {Prepare: prepare}} {
		processAll(t, b.Inbox(t, effect, cfg))

		require.Equal(t, want, b.Count(t, `SELECT coalesce((settings->>'max_batch')::int, 0) FROM consumers`))
	}
}

func TestProcessBatch_KeepsTheOrderOfAKey(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `ALTER TABLE effects ADD COLUMN n serial`)
	var msgs []*handler.Message
	for i := range 60 {
		msgs = append(msgs, keyed(strconv.Itoa(i), strconv.Itoa(i%6)))
	}

	processAll(t, b.Inbox(t, effect, inbox.Config{MaxBatch: 4, MaxInFlight: 25}), msgs...)

	require.Equal(t, 54, b.Count(t, `SELECT count(*) FROM effects a JOIN effects b ON b.message_id::int = a.message_id::int + 6 AND b.n > a.n`))
}

func TestProcessBatch_UnsettledMessageBlocksItsKey(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE disk_full; END $$`)
	b.Exec(t, `CREATE TRIGGER refuse BEFORE INSERT ON processed_messages FOR EACH ROW WHEN (NEW.message_text = 'a1') EXECUTE FUNCTION refuse()`)
	in := b.Inbox(t, effect, inbox.Config{MaxBatch: 10, MaxInFlight: 3})

	results, err := in.ProcessBatch(t.Context(), []*handler.Message{keyed("a1", "a"), keyed("b1", "b"), keyed("a2", "a"), keyed("a3", "a")})

	require.ErrorIs(t, err, inbox.ErrOutage)
	require.Equal(t, []inbox.Result{{Err: err}, {Outcome: handler.Processed}}, results[:2])
	require.ErrorIs(t, results[2].Err, inbox.ErrNotStarted)
	require.ErrorIs(t, results[3].Err, inbox.ErrNotStarted)
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM effects`))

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
					errs[i] = effect(ctx, tx, msg)
					if msg.ID == "m1" && tt.second != nil {
						errs[i] = tt.second(handler.ContextOf(ctx, msg))
					}
				}
				return errs
			})
			in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				err := h(ctx, tx, msg)
				if err == nil && tt.usesAfter {
					_, err = tx.Exec(ctx, `UPDATE effects SET attempt = 2 WHERE message_id = $1`, msg.ID)
				}
				return err
			}, inbox.Config{MaxBatch: 10, Workers: 1})

			outcomes := processAll(t, in, distinctKeys(3)...)

			require.Equal(t, []handler.Outcome{handler.Processed, tt.want, handler.Processed}, outcomes)
			require.Equal(t, tt.wantCalls, calls)
			require.Equal(t, int(tt.want), b.Count(t, `SELECT outcome FROM processed_messages WHERE message_text = 'm1'`))
			require.Equal(t, []int{1, 1}, []int{b.Effects(t, "m0"), b.Effects(t, "m2")})
		})
	}
}

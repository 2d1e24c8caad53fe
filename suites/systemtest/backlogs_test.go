package systemtest_test

import (
	"context"
	"errors"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/memory"
)

var allOrderings = []inbox.Ordering{inbox.BestEffort, inbox.Strict, inbox.ViaInbox}

// One account's held messages filled the window of their worker or source, and all other accounts stopped.
// They now wait in the inbox, with all their attempts.
func TestBacklogs_OtherAccountsRun(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for trouble, status := range troubles {
		for _, way := range []string{"Stored", "Timers", onKafka, onRabbitMQ} {
			t.Run(trouble+"/"+way, func(t *testing.T) {
				t.Parallel()

				b, p := setupDatabase(t), newBank(t, "held", status)
				sent := append(payments("held", 20, 0), payments("free", 3, 0)...)
				cfg := inbox.Config{Workers: 2, WorkAhead: 4, MaxInFlight: 4}
				switch way {
				case "Stored":
					b.storeAndWork(t, b.payer(t, p), cfg, sent...)
				case "Timers":
					for _, msg := range sent {
						require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
							return inbox.NewTimers(b.Schema, consumer).Set(t.Context(), tx, inbox.Timer{ID: msg.ID, At: time.Now(), Type: msg.Type, Payload: msg.Payload})
						}))
					}
					b.storeAndWork(t, b.payer(t, p), cfg)
				default:
					b.broker = newBroker(t, way, destination{})
					send(t, b.broker, sent...)
					b.start(t, b.payer(t, p), cfg).awaitSettled(t, len(sent))
				}

				b.awaitEffects(t, 3)
				b.awaitRows(t, 20, `waits_for = 'held' AND waits_since IS NOT NULL AND attempts = 0 AND errors IS NULL`)
				if trouble == "Outage" {
					testkit.Await(t, "a report of the outage", func() bool { return b.log.Has("its messages are waiting", "held") })
				}
				p.recovers()
				b.awaitEffects(t, len(sent))
				b.requireOneEffectEach(t, ids(sent))
			})
		}
	}
}

// The first message of a key is held, and the later ones need another account, which is free.
// They wait through a restart, and through a rollback of the schema.
func TestBacklogs_StoredOrder(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, ordering := range allOrderings {
		for _, between := range []string{"Restart", "Rollback"} {
			t.Run(ordering.String()+"/"+between, func(t *testing.T) {
				t.Parallel()

				b, p, sent := setupDatabase(t), newBank(t, "held", http.StatusTooManyRequests), behindHeld(3, 18)
				cfg := inbox.Config{Ordering: ordering, Workers: 2, WorkAhead: 4}
				sent = append(sent, payments("other", 1, 1)...)
				_, stop := b.storeAndWork(t, b.payer(t, p), cfg, sent...)
				b.awaitEffects(t, 1)
				stop()
				if between == "Rollback" {
					_, err := schema.Down(t.Context(), b.Pool, b.Schema, 26)
					require.NoError(t, err)
					_, err = schema.Up(t.Context(), b.Pool, b.Schema, 0)
					require.NoError(t, err)
				}

				p.recovers()
				b.storeAndWork(t, b.payer(t, p), cfg)

				b.requireAllInOrder(t, sent)
			})
		}
	}
}

// behindHeld returns n messages. Only the first of each key belongs to the account "held".
func behindHeld(keys, n int) []*handler.Message {
	msgs := payments("held", n, keys)
	for _, msg := range msgs[keys:] {
		msg.ID = strings.Replace(msg.ID, "held", "free", 1)
	}
	return msgs
}

// During a hold, one process is killed and the next is shut down. Each gets later messages of the held keys.
func TestBacklogs_OrderThroughKillsAndDeploys(t *testing.T) {
	t.Parallel()
	services.Long(t)

	eachBroker(t, func(t *testing.T, kind string) {
		for _, ordering := range allOrderings {
			t.Run(ordering.String(), func(t *testing.T) {
				t.Parallel()

				b, p, sent := setup(t, kind, destination{}), newBank(t, "held", http.StatusTooManyRequests), behindHeld(3, 27)
				o := order{Source: b.broker.sourceSpec(), Bank: p.url, Ordering: ordering}
				o.Source.Exclusive = true
				for i, end := range []func(*child.Process){func(c *child.Process) { c.Kill() }, func(c *child.Process) { c.Finish(t) }} {
					send(t, b.broker, sent[9*i:][:9]...)
					c := b.spawnFor(t, o)
					b.awaitRows(t, 9*(i+1), "true")
					end(c)
				}

				send(t, b.broker, sent[18:]...)
				p.recovers()
				b.spawnFor(t, o)

				b.requireAllInOrder(t, sent)
			})
		}
	})
}

// By default, a source's keyed messages wait in a backlog. A rolling deploy can move their keys
// to a process with HeldInMemory, whose batches must not pass the backlog.
func TestBacklogs_DeployOfTheSetting(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, p, sent := setupDatabase(t), newBank(t, "held", http.StatusServiceUnavailable), behindHeld(6, 24)
	queue, pay := memory.NewQueue("payments"), b.payer(t, p)
	for _, msg := range sent[6:] {
		msg.Type = "without a call"
	}
	deploy := func(held inbox.HeldPolicy, msgs ...*handler.Message) *running {
		require.NoError(t, errors.Join(queue.Publish(t.Context(), msgs)...))
		h := handler.Mux(map[string]handler.Func{sent[0].Type: pay}, effect)
		b.log = &testkit.Log{}
		return b.run(t, b.inbox(t, b.Pool, h, inbox.Config{Held: held, Workers: 1, MaxBatch: 8}), memory.NewSource(queue))
	}

	r := deploy(inbox.HeldInMemory, sent[:6]...)
	testkit.Await(t, "a report of the outage", func() bool { return b.log.Has("its messages are waiting", "held") })
	r.finish(t)
	require.Zero(t, r.passed().settled)

	r = deploy(inbox.HeldAuto)
	r.awaitSettled(t, 6)
	r.finish(t)

	r = deploy(inbox.HeldInMemory, sent[6:]...)
	_, before := p.seen()
	testkit.Await(t, "further trials", func() bool { _, n := p.seen(); return n > before+3 })
	require.Zero(t, r.passed().settled)
	p.recovers()
	b.requireAllInOrder(t, sent)
}

// A backlog lasts longer than the provider remembers a key. So a call that it has seen must pass the backlog,
// and most ready messages. Each request advances the ledger's time.
func TestBacklogs_WaitOutlastsKeyTTL(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for trouble, status := range troubles {
		t.Run(trouble, func(t *testing.T) {
			t.Parallel()

			b, p := setupDatabase(t), newBank(t, "held", status)
			held, ready := payments("held", 50, 0), payments("free", 50, 0)
			cfg := inbox.Config{Workers: 1, WorkAhead: 6}
			_, stop := b.storeAndWork(t, b.payer(t, p), cfg, held...)
			b.awaitRows(t, len(held), `waits_for = 'held'`)
			testkit.Await(t, "many requests", func() bool { _, n := p.seen(); return n > 20 })
			stop()

			// The longer the backlog took to fill, the more calls have begun. A key's hour must
			// suffice to repeat them all, while ready messages get their share of the worker.
			begun, _ := p.seen()
			perRequest := time.Hour / time.Duration(begun*3/2+cfg.WorkAhead)
			p.answer(func(string) int {
				_, _ = b.Pool.Exec(t.Context(), `UPDATE calls SET sent_first_at = sent_first_at - $1::interval`, perRequest)
				return http.StatusOK
			})
			b.awaitRows(t, 0, `waits_until > now()`)

			b.storeAndWork(t, b.payer(t, p), cfg, ready...)

			b.awaitRows(t, 0, "true")
			require.Empty(t, b.letters(t))
			b.requireOneEffectEach(t, ids(slices.Concat(held, ready)))
		})
	}
}

// With BestEffort, a message has overtaken an earlier one of its key and begun its call. The earlier one then
// joins a backlog. Behind it, the call's idempotency key would expire.
func TestBacklogs_BegunCallWaitsForNoKey(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for trouble, status := range troubles {
		t.Run(trouble, func(t *testing.T) {
			t.Parallel()

			b, p, sent := setupDatabase(t), newBank(t, "", status), behindHeld(1, 2)
			_, err := b.inbox(t, b.Pool, effect, inbox.Config{}).Store(t.Context(), sent[0])
			require.NoError(t, err)
			b.exec(t, `UPDATE inbox_messages SET ready_at = now() + interval '1 day'`)
			cfg := inbox.Config{QuickAttempts: 1, Retry: inbox.Retry{Delay: time.Second, MaxDelay: time.Second}}
			b.storeAndWork(t, b.payer(t, p), cfg, sent[1])
			b.awaitRows(t, 1, `needs_repeat OR attempts > 0`)

			b.exec(t, `UPDATE inbox_messages SET waits_for = 'held', waits_until = ready_at WHERE message_text = $1`, sent[0].ID)
			_, before := p.seen()
			testkit.Await(t, "further requests", func() bool { _, n := p.seen(); return n > before+1 })
			p.recovers()

			b.awaitEffects(t, 1)
		})
	}
}

// A request for a token is held, so the attempt never reaches the ledger. A call that another process
// had begun then waited behind the backlog. And a message that had passed one backlog passed all later ones.
func TestBacklogs_LedgerDecidesWhoPasses(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const fromOtherBacklog = `UPDATE inbox_messages SET attempts = 0, waits_for = 'bank', needs_repeat = true, refused_for = '1 s';`
	tests := []struct {
		name, before string
		passes       bool
	}{
		{name: "AfterARetry", passes: true},
		{name: "FromOtherBacklog", before: fromOtherBacklog, passes: true},
		{name: "CallIsDone", before: fromOtherBacklog + `UPDATE calls SET state = 2;`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, p := setupDatabase(t), newBank(t, "", http.StatusServiceUnavailable)
			cfg := inbox.Config{QuickAttempts: 1, Retry: inbox.Retry{Delay: time.Hour, MaxDelay: time.Hour}}
			_, stop := b.storeAndWork(t, b.payer(t, p), cfg, payments("bank", 1, 0)...)
			b.awaitRows(t, 1, `attempts > 0 AND lease_owner IS NULL`)
			stop()
			b.exec(t, tt.before+`UPDATE inbox_messages SET ready_at = now()`)

			held := &breaker.OpenError{Breaker: breaker.New("tokens", breaker.Config{}), RetryIn: time.Hour}
			b.storeAndWork(t, func(context.Context, pgx.Tx, *handler.Message) error { return held }, cfg)

			b.awaitRows(t, 1, `waits_for = 'tokens'`)
			var passes bool
			require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT waits_until IS NOT NULL FROM inbox_messages`).Scan(&passes))
			require.Equal(t, tt.passes, passes)
		})
	}
}

// The provider never accepts the first messages of a backlog, which are more than WorkAhead. The others pass them.
func TestBacklogs_PoisonAtTheFront(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for trouble, status := range troubles {
		t.Run(trouble, func(t *testing.T) {
			t.Parallel()

			b, p, sent := setupDatabase(t), newBank(t, "held", status), payments("held", 30, 0)
			p.answer(func(id string) int {
				if id < sent[20].ID {
					return status
				}
				return http.StatusOK
			})
			in := b.inbox(t, b.Pool, effect, inbox.Config{})
			_, err := in.StoreAll(t.Context(), sent)
			require.NoError(t, err)
			b.exec(t, `UPDATE inbox_messages SET waits_for = 'held', ready_at = now() + interval '1 hour'`)

			b.storeAndWork(t, b.payer(t, p), inbox.Config{Workers: 1})

			b.awaitEffects(t, len(sent[20:]))
			b.requireOneEffectEach(t, ids(sent[20:]))
		})
	}
}

// A refused message moves from process to process. Its waits still add up to their bound.
func TestBacklogs_RefusalsAreBounded(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, p := setupDatabase(t), newBank(t, "held", http.StatusTooManyRequests)
	cfg := inbox.Config{Retry: inbox.Retry{Attempts: 1}}
	_, stop := b.storeAndWork(t, b.payer(t, p), cfg, payments("held", 1, 0)...)
	b.awaitRows(t, 1, `refused_for >= '0.3 s'`)
	stop()
	b.exec(t, `UPDATE inbox_messages SET refused_for = '299.8 s'`)

	b.storeAndWork(t, b.payer(t, p), cfg)

	b.awaitRows(t, 0, "true")
	require.Equal(t, dlq.Exhausted, b.letters(t)["held/000"].Reason)
}

// The inbox stays full. A held delivery cannot join its backlog, and runs when its provider recovers.
func TestBacklogs_FullInbox(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, p := setupDatabase(t), newBank(t, "held", http.StatusTooManyRequests)
	b.exec(t, `INSERT INTO inbox_messages (consumer_id, message_id, ready_at) VALUES (consumer_id($1), gen_random_uuid(), now() + interval '1 day')`, consumer)
	queue := memory.NewQueue("payments")
	require.NoError(t, errors.Join(queue.Publish(t.Context(), payments("held", 1, 0))...))
	b.run(t, b.inbox(t, b.Pool, b.payer(t, p), inbox.Config{MaxStored: 1}), memory.NewSource(queue))
	testkit.Await(t, "a full inbox", func() bool { return b.log.Has("inbox is full") })

	p.recovers()

	b.awaitEffects(t, 1)
}

// A message fails after its wait. With BestEffort, it then no longer holds up its key.
func TestBacklogs_FailureFreesTheKey(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, p, sent := setupDatabase(t), newBank(t, "held", http.StatusTooManyRequests), behindHeld(1, 4)
	pay := b.payer(t, p)
	b.storeAndWork(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		err := pay(ctx, tx, msg)
		if err == nil && msg.ID == sent[0].ID {
			return handler.RetryAfter(time.Hour, errFlaky)
		}
		return err
	}, inbox.Config{}, sent...)
	b.awaitRows(t, len(sent), `waits_for = 'held'`)

	p.recovers()

	b.requireAllInOrder(t, sent[1:])
	b.awaitRows(t, 1, `waits_for IS NULL AND attempts = 1`)
}

// A message crashes its process after the call. The next process finds it held, and puts it into the backlog.
// Its crashes must still add up, or it could end one process after another.
func TestBacklogs_SuspectKeepsItsCrashes(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, p := setupDatabase(t), newBank(t, "held", http.StatusTooManyRequests)
	_, err := b.inbox(t, b.Pool, effect, inbox.Config{}).StoreAll(t.Context(), payments("held", 1, 0))
	require.NoError(t, err)
	b.exec(t, `UPDATE inbox_messages SET lease_owner = gen_random_uuid(), ready_at = now() - interval '1 hour';
		INSERT INTO attempt_journal (consumer_id, message_id) SELECT consumer_id, message_id FROM inbox_messages`)
	b.storeAndWork(t, b.payer(t, p), inbox.Config{})
	b.awaitRows(t, 1, `refused_for >= '0.2 s'`)

	var marks atomic.Int64
	p.answer(func(string) int {
		var n int64
		_ = b.Pool.QueryRow(t.Context(), `SELECT attempts FROM attempt_journal`).Scan(&n) // an error leaves 0
		marks.Store(n)
		return http.StatusOK
	})

	b.awaitEffects(t, 1)
	require.EqualValues(t, 2, marks.Load(), "the earlier crash, and this run")
}

// The key service fails for the first message of a backlog. That message may have come from a broker, so it
// keeps its place.
func TestBacklogs_UnreadableKeepsItsPlace(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, p, sent := setupDatabase(t), newBank(t, "held", http.StatusTooManyRequests), behindHeld(1, 3)
	sent[0].Payload = []byte(`{"first":true}`)
	codec := &failingForFirst{}
	b.storeAndWork(t, b.payer(t, p), inbox.Config{Codec: codec}, sent...)
	b.awaitRows(t, len(sent), `waits_for = 'held'`)

	codec.failures.Store(2)
	testkit.Await(t, "the failures of the codec", func() bool { return codec.failures.Load() <= 0 })
	p.recovers()

	b.requireAllInOrder(t, sent)
}

// The key service fails for a whole backlog. Its messages must not count as tried from then on.
// It would begin all its calls, and each refused one would wait behind it.
func TestBacklogs_UnreadableMessagesStayUntried(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, p, sent := setupDatabase(t), newBank(t, "held", http.StatusTooManyRequests), payments("held", 30, 0)
	for _, msg := range sent {
		msg.Payload = []byte(`{"first":true}`)
	}
	codec := &failingForFirst{}
	codec.failures.Store(math.MaxInt64)
	cfg := inbox.Config{Codec: codec, Workers: 1, WorkAhead: 6, QuickDelay: time.Millisecond, OutageMaxDelay: time.Millisecond}
	_, err := b.inbox(t, b.Pool, effect, cfg).StoreAll(t.Context(), sent)
	require.NoError(t, err)
	b.exec(t, `UPDATE inbox_messages SET waits_for = 'held'`)
	b.storeAndWork(t, b.payer(t, p), cfg)
	b.awaitRows(t, len(sent), `errors IS NOT NULL`)

	p.retryAfter.Store(110) // on a busy machine, a short hold ends before the next message meets it
	codec.failures.Store(0)

	b.awaitRows(t, len(sent), `needs_repeat OR waits_until IS NULL`)
	begun, _ := p.seen()
	require.Less(t, begun, len(sent))
}

// In a rolling deploy, the first message of a backlog goes to a process without its handler. That is
// no failure, so the later messages of its key go on waiting.
func TestBacklogs_UnknownTypeKeepsItsPlace(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, p, sent := setupDatabase(t), newBank(t, "held", http.StatusTooManyRequests), behindHeld(1, 3)
	sent[0].Type = "new"
	_, stop := b.storeAndWork(t, b.payer(t, p), inbox.Config{}, sent...)
	b.awaitRows(t, len(sent), `waits_for = 'held'`)
	stop()

	_, stop = b.storeAndWork(t, handler.Mux(map[string]handler.Func{sent[1].Type: effect}, nil), inbox.Config{})
	b.awaitRows(t, 1, `errors IS NOT NULL`)
	_, err := b.inbox(t, b.Pool, effect, inbox.Config{}).StoreAll(t.Context(), payments("other", 1, 0))
	require.NoError(t, err)
	testkit.Await(t, "a later poll", func() bool { return b.effects(t)["other/000"] > 0 })
	stop()
	require.Len(t, b.effects(t), 1)

	b.exec(t, `UPDATE inbox_messages SET ready_at = now() WHERE errors IS NOT NULL`)
	b.storeAndWork(t, effect, inbox.Config{})
	b.awaitEffects(t, len(sent)+1)
}

// An operator replays dead letters while their account is held. They wait in its backlog, and keep their
// keys' order.
func TestBacklogs_Replays(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, ordering := range allOrderings {
		t.Run(ordering.String(), func(t *testing.T) {
			t.Parallel()

			b, p, sent := setupDatabase(t), newBank(t, "held", http.StatusBadRequest), payments("held", 6, 3)
			in, _ := b.storeAndWork(t, b.payer(t, p), inbox.Config{Ordering: ordering}, sent[:3]...)
			testkit.Await(t, "dead letters", func() bool { return len(b.letters(t)) == 3 })
			p.answer(func(string) int { return http.StatusTooManyRequests })

			for _, letter := range b.letters(t) {
				require.NoError(t, inboxstore.New(b.Schema).Replay(t.Context(), b.Pool, letter.ID, "ann"))
			}
			_, err := in.StoreAll(t.Context(), sent[3:])
			require.NoError(t, err)

			b.awaitRows(t, 3, `dead_letter_id IS NOT NULL AND waits_for = 'held' AND attempts = 0`)
			b.awaitRows(t, 3, `ready_at IS NULL`)
			p.recovers()
			b.requireAllInOrder(t, sent)
			b.awaitRows(t, 0, "true")
		})
	}
}

type failingForFirst struct{ failures atomic.Int64 }

func (*failingForFirst) Encode(_ context.Context, payload []byte) (stored []byte, keyID string, err error) {
	return append([]byte("!"), payload...), "key-1", nil
}

func (c *failingForFirst) Decode(_ context.Context, stored []byte, _ string) ([]byte, error) {
	if strings.Contains(string(stored), "first") && c.failures.Add(-1) >= 0 {
		return nil, handler.Unavailable(errFlaky)
	}
	return stored[1:], nil
}

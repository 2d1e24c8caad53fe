package inbox_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testhook"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

const warmUp = "warm-up"

// handingOver returns a working inbox without batches, once Store hands its messages to the poller.
// The messages that it needs for that do not reach h.
func (b *testBundle) handingOver(t *testing.T, pool *pgxpool.Pool, h handler.Func, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	cfg.MaxBatch = 1
	in := b.InboxOn(t, pool, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.Type == warmUp {
			return nil
		}
		return h(ctx, tx, msg)
	}, cfg)
	works(t, in)
	testkit.Await(t, "a handoff", func() bool { return b.warmsUp(t, in) })
	return in
}

// warmsUp stores a message, waits for its end, and reports whether it was handed over.
func (b *testBundle) warmsUp(t *testing.T, in *inbox.Inbox) bool {
	t.Helper()
	msg := inboxkit.Fresh()
	msg.Type = warmUp
	handed := isHandedOver(t, in, msg)
	testkit.Await(t, "an empty inbox", func() bool { return b.InboxRows(t) == 0 && in.Stats().Running == 0 })
	return handed
}

// isHandedOver stores a new message, and reports whether the poller has got it without a poll.
func isHandedOver(t *testing.T, in *inbox.Inbox, msg *handler.Message) bool {
	t.Helper()
	before := testhook.Of(in).Handoffs()
	outcome, err := in.Store(t.Context(), msg)
	require.NoError(t, err)
	require.Equal(t, handler.Stored, outcome)
	return testhook.Of(in).Handoffs() > before
}

// A handler must not be able to tell a message that was handed over from one that a poll has read.
func TestHandoff_SameMessage(t *testing.T) {
	t.Parallel()

	at := time.Now().In(time.FixedZone("", 3600)).Truncate(time.Second).Add(123456789)
	messages := map[string]func() handler.Message{
		"Tombstone": func() handler.Message { return handler.Message{} },
		"Empty": func() handler.Message {
			return handler.Message{Key: []byte{}, Payload: []byte{}, Headers: handler.Headers{}}
		},
		"Full": func() handler.Message {
			return handler.Message{
				Type: "order.paid", Key: []byte("order-1"), Version: 7, Payload: []byte(`{"a":1}`), Stable: []byte("a"), Variant: "v2",
				CorrelationID: "c", CausationID: "d", Source: "/shop", ContentType: "application/json", OccurredAt: at,
				Headers: handler.Headers{{Name: "a", Value: []byte("1"), Tag: 'S'}, {Name: "a"}, {Name: "", Value: []byte{}}},
				Origin: handler.Origin{
					Transport: "webhook", Topic: "t", Partition: 3, Offset: 4, Position: "p", Exchange: "e", RoutingKey: "r", Time: time.Now().Truncate(time.Hour).Add(999),
				},
			}
		},
		"Unstorable": func() handler.Message {
			return handler.Message{
				Type: "a\x00\\b", Source: "\xff", Key: []byte{0, 0xff}, Payload: []byte{0, '\\', 0xff},
				OccurredAt: time.Date(1969, 1, 1, 0, 0, 0, 999, time.UTC), Origin: handler.Origin{Time: time.Date(20000, 1, 1, 0, 0, 0, 0, time.UTC)},
				Headers: handler.Headers{{Name: "\xff\\", Value: []byte{0}, Tag: '*'}, {Name: "b\\", Tag: 0x80}},
			}
		},
	}
	tests := []struct {
		name  string
		mode  pgx.QueryExecMode
		codec handler.Codec
	}{
		{name: "Prepared", mode: pgx.QueryExecModeCacheStatement},
		{name: "Exec", mode: pgx.QueryExecModeExec},
		{name: "SimpleProtocol", mode: pgx.QueryExecModeSimpleProtocol},
		{name: "Codec", mode: pgx.QueryExecModeCacheStatement, codec: codectest.New("key-1")},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, received, overwritten := setup(t), make(chan *handler.Message), make(chan struct{})
			config := b.Pool.Config()
			config.ConnConfig.DefaultQueryExecMode = tt.mode
			pool, err := pgxpool.NewWithConfig(t.Context(), config)
			require.NoError(t, err)
			t.Cleanup(pool.Close)
			cfg := inbox.Config{Codec: tt.codec, MaxBatch: 1}
			elsewhere := b.Inbox(t, effect, cfg)
			in := b.handingOver(t, pool, func(ctx context.Context, _ pgx.Tx, msg *handler.Message) error {
				select {
				case <-overwritten:
					received <- msg
				case <-ctx.Done():
				}
				return nil
			}, cfg)
			receive := func() *handler.Message {
				overwritten <- struct{}{}
				msg := <-received
				testkit.Await(t, "an empty inbox", func() bool { return b.InboxRows(t) == 0 })
				return msg
			}

			for name, build := range messages {
				handed := build()
				polled := build()
				polled.Origin.Time = handed.Origin.Time
				handed.ID, polled.ID = name+" handed", name+" polled"
				require.True(t, isHandedOver(t, in, &handed), name)
				clear(handed.Key) // the caller reuses its buffers
				clear(handed.Payload)
				for _, header := range handed.Headers {
					clear(header.Value)
				}
				got := receive()
				require.Equal(t, handed.ID, got.ID)

				require.False(t, isHandedOver(t, elsewhere, &polled))
				wakePoller(t, in)
				want := receive()

				want.ID = got.ID
				require.Equal(t, want, got, name)
			}
		})
	}
}

// wakePoller causes a poll, because StoreAll hands no message over.
func wakePoller(t *testing.T, in *inbox.Inbox) {
	t.Helper()
	msg := inboxkit.Fresh()
	msg.Type = warmUp
	_, err := in.StoreAll(t.Context(), []*handler.Message{msg})
	require.NoError(t, err)
}

// Another process has stored a message, which no poll has taken yet. The next one of its key must not pass it.
func TestHandoff_KeyHasARow(t *testing.T) {
	t.Parallel()

	b, handled := setup(t), make(chan string, 3)
	in := b.handingOver(t, b.Pool, func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
		handled <- msg.ID
		return nil
	}, inbox.Config{})
	require.False(t, isHandedOver(t, b.Inbox(t, effect, inbox.Config{}), keyed("first", "a")))

	isHandedOver(t, in, keyed("second", "a"))

	require.Equal(t, []string{"first", "second"}, []string{<-handled, <-handled})
}

// All handlers hang, and ten times more messages arrive than the process may hold. Store must go on answering,
// and must leave the others ready for another process.
func TestHandoff_NoRoom(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name string
		cfg  inbox.Config
		most int
	}{
		{name: "WorkAhead", cfg: inbox.Config{Workers: 2, WorkAhead: 6}, most: 6},
		{name: "MaxInFlight", cfg: inbox.Config{Workers: 2, WorkAhead: 6, MaxInFlight: 2}, most: 6},
		{name: "MaxInFlightBytes", cfg: inbox.Config{Workers: 2, WorkAhead: 60, MaxInFlightBytes: 3 << 20}, most: 9},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, h := setup(t), &inboxkit.Blocking{Release: make(chan struct{})}
			in := b.handingOver(t, b.Pool, h.Handle, tt.cfg)
			for _, msg := range distinctKeys(60) {
				if tt.cfg.MaxInFlightBytes > 0 {
					msg.Payload = bytes.Repeat([]byte("x"), 1<<20)
				}
				isHandedOver(t, in, msg)
			}

			leased := b.Count(t, `SELECT count(lease_owner) FROM inbox_messages`)
			close(h.Release)

			require.Positive(t, leased)
			require.LessOrEqual(t, leased, tt.most)
			testkit.AwaitCount(t, "effects", 60, func() int { return b.Count(t, `SELECT count(*) FROM effects`) })
		})
	}
}

// A backlog of another process waits. New messages must queue behind it, and get their shortcut back afterwards.
func TestHandoff_OffUnderABacklog(t *testing.T) {
	t.Parallel()

	b, proceed := setup(t), make(chan struct{})
	var started atomic.Int64
	in := b.handingOver(t, b.Pool, func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		started.Add(1)
		select {
		case <-proceed:
		case <-ctx.Done():
		}
		return nil
	}, inbox.Config{Workers: 1, WorkAhead: 16})
	_, err := in.StoreAll(t.Context(), distinctKeys(100))
	require.NoError(t, err)
	testkit.AwaitCount(t, "leases", 16, func() int { return b.Count(t, `SELECT count(lease_owner) FROM inbox_messages`) })

	for i := range int64(40) { // each step frees room, which the poller fills only now and then
		proceed <- struct{}{}
		testkit.AwaitCount(t, "handlers", i+2, started.Load)
		require.False(t, isHandedOver(t, in, message("new-"+strconv.FormatInt(i, 10))))
	}

	close(proceed)
	testkit.Await(t, "a handoff", func() bool { return b.warmsUp(t, in) })
}

// A dump keeps the index entries of all handled messages. Each store would read those of its key.
func TestHandoff_OffBesideManyDeadRows(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	in := b.handingOver(t, b.Pool, effect, inbox.Config{})
	dump, err := b.Pool.BeginTx(t.Context(), pgx.TxOptions{IsoLevel: pgx.RepeatableRead})
	require.NoError(t, err)
	defer func() { require.NoError(t, dump.Rollback(t.Context())) }()
	_, err = dump.Exec(t.Context(), `SELECT count(*) FROM inbox_messages`)
	require.NoError(t, err)

	b.Exec(t, `INSERT INTO inbox_messages (consumer_id, message_id, key_hash, ready_at)
		SELECT id, gen_random_uuid(), 1, now() FROM consumers, generate_series(1, 20000);
		DELETE FROM inbox_messages`)
	wakePoller(t, in)

	testkit.Await(t, "the end of the handoffs", func() bool { return !b.warmsUp(t, in) })
	for range 5 {
		require.False(t, b.warmsUp(t, in))
	}
}

// The INSERT commits with its lease, and its answer is lost. The message must not wait for the end of that lease.
func TestHandoff_AnswerLost(t *testing.T) {
	t.Parallel()

	b, handled := setup(t), make(chan string, 3)
	proxy, pool := b.through(t, "")
	in := b.handingOver(t, pool, func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
		handled <- msg.ID
		return nil
	}, inbox.Config{Lease: time.Hour})
	first := keyed("first", "a")
	first.Payload = []byte("the answer to this is lost")
	cut := proxy.CutReply(func(sent []byte) bool { return bytes.Contains(sent, first.Payload) })

	for _, msg := range []*handler.Message{first, keyed("second", "a")} {
		testkit.Await(t, "the store", func() bool {
			_, err := in.Store(t.Context(), msg)
			return err == nil
		})
	}

	<-cut
	testkit.AwaitCount(t, "handlers", 2, func() int { return len(handled) })
	require.Equal(t, []string{"first", "second"}, []string{<-handled, <-handled})
}

// One INSERT gets no answer, while its key gets ten times more messages than the poller may hold. They waited
// for that INSERT and kept all room, so the process handled no stored message of any key.
func TestHandoff_InsertHangs(t *testing.T) {
	t.Parallel()

	const workAhead = 4
	b := setup(t)
	b.Exec(t, `
		CREATE TABLE resumed ();
		CREATE FUNCTION hang() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			WHILE NOT EXISTS (SELECT FROM resumed) LOOP PERFORM pg_sleep(0.02); END LOOP;
			RETURN NEW;
		END $$;
		CREATE TRIGGER hang BEFORE INSERT ON inbox_messages FOR EACH ROW WHEN (NEW.message_type = 'slow') EXECUTE FUNCTION hang()`)
	in := b.handingOver(t, b.Pool, effect, inbox.Config{Workers: 2, WorkAhead: workAhead, StatementTimeout: time.Hour})
	slow := keyed("slow", "busy")
	slow.Type = "slow"
	var storing errgroup.Group
	storing.Go(func() error {
		_, err := in.Store(t.Context(), slow)
		return err
	})
	testkit.AwaitCount(t, "hanging statements", 1, func() int {
		return b.Count(t, `SELECT count(*) FROM pg_stat_activity WHERE application_name = $1 AND wait_event = 'PgSleep'`, b.Schema)
	})

	for i := range 10 * workAhead {
		isHandedOver(t, in, keyed(strconv.Itoa(i), "busy"))
	}
	isHandedOver(t, in, keyed("other", "quiet"))

	testkit.AwaitCount(t, "effects", 10*workAhead+1, func() int { return b.Count(t, `SELECT count(*) FROM effects`) })
	b.Exec(t, `INSERT INTO resumed DEFAULT VALUES`)
	require.NoError(t, storing.Wait())
	testkit.AwaitCount(t, "effects of the slow message", 1, func() int { return b.Effects(t, slow.ID) })
}

// Each key has a sender that waits for its answer, and often gives up on a slow one. It then repeats the message
// at a process that only stores, while its first call may still be running.
func TestHandoff_ImpatientSenders(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const keys, each = 6, 60
	b := setup(t)
	b.Exec(t, `CREATE TABLE handled (n serial, key text, version bigint)`)
	in := b.handingOver(t, b.Pool, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO handled (key, version) VALUES ($1, $2)`, string(msg.Key), msg.Version)
		return err
	}, inbox.Config{Workers: 3, WorkAhead: 12})
	elsewhere := b.Inbox(t, effect, inbox.Config{})

	var senders errgroup.Group
	for key := range keys {
		senders.Go(func() error {
			for version := range int64(each) {
				msg := keyed(fmt.Sprint(key, "-", version), strconv.Itoa(key))
				msg.Version = version
				answered := make(chan struct{})
				senders.Go(func() error {
					defer close(answered)
					_, err := in.Store(t.Context(), msg)
					return err
				})
				select {
				case <-answered:
				case <-time.After(rand.N(3 * time.Millisecond)):
					if _, err := elsewhere.Store(t.Context(), msg); err != nil {
						return err
					}
				}
				time.Sleep(rand.N(20 * time.Millisecond))
			}
			return nil
		})
	}
	require.NoError(t, senders.Wait())

	testkit.AwaitCount(t, "effects", keys*each, func() int { return b.Count(t, `SELECT count(*) FROM handled`) })
	require.Zero(t, b.Count(t, `SELECT count(*) FROM (
		SELECT version, row_number() OVER (PARTITION BY key ORDER BY n) - 1 AS place FROM handled) AS h WHERE version <> place`))
}

// These settings need the rows of a poll together, or in the order stored.
func TestHandoff_Off(t *testing.T) {
	t.Parallel()

	for name, cfg := range map[string]inbox.Config{
		"Batches": {MaxBatch: 10}, "Serial": {MaxBatch: 1, Serial: true}, "ViaInbox": {MaxBatch: 1, Ordering: inbox.ViaInbox},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, effect, cfg)
			works(t, in)

			require.False(t, slices.ContainsFunc(distinctKeys(5), func(msg *handler.Message) bool {
				handed := isHandedOver(t, in, msg)
				testkit.Await(t, "the effect", func() bool { return b.Effects(t, msg.ID) == 1 })
				return handed
			}))
		})
	}
}

package inbox_test

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testhook"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/transports/webhook"
)

const adopted = "adopted the ordering"

// startWith starts another process of the consumer, which records its ordering.
func (b *testBundle) startWith(t *testing.T, ordering inbox.Ordering) {
	t.Helper()
	require.NoError(t, b.Inbox(t, effect, inbox.Config{Ordering: ordering}).Ready(t.Context()))
}

// adopter returns a started process without a source and without an ordering, and its log.
func (b *testBundle) adopter(t *testing.T, h handler.Func, cfg inbox.Config) (*inbox.Inbox, *testkit.Log) {
	t.Helper()
	log := &testkit.Log{}
	cfg.Logger = log.Logger(slog.LevelInfo)
	return b.Pausable(t, b.Pool, h, cfg), log
}

func awaitAdoption(t *testing.T, log *testkit.Log, ordering inbox.Ordering) {
	t.Helper()
	testkit.Await(t, "the adoption of "+ordering.String(), func() bool { return log.Has(adopted, "ordering="+ordering.String()) })
}

// awaitPoll returns when the poller of a running inbox has made its first sweep, and handled a new message.
func (b *testBundle) awaitPoll(t *testing.T, in *inbox.Inbox) {
	t.Helper()
	msg := inboxkit.Fresh()
	_, err := in.Store(t.Context(), msg)
	require.NoError(t, err)
	testkit.Await(t, "a stored message", func() bool { return b.Effects(t, msg.ID) == 1 })
}

// A web process has started before the one that keeps the order, and restarts with unchanged settings. It must
// start, adopt the whole ordering, and free no message that waits behind a dead letter.
func TestAdoptedOrdering_AtARestart(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name     string
		ordering inbox.Ordering
		cfg      inbox.Config
		ofNewKey handler.Outcome
	}{
		{name: "Strict", ordering: inbox.Strict, ofNewKey: handler.Processed},
		{name: "ViaInbox", ordering: inbox.ViaInbox, ofNewKey: handler.Stored},
		{name: "Shadow", ordering: inbox.Strict, cfg: inbox.Config{Shadow: true}, ofNewKey: handler.Processed},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			_, firstLog := b.adopter(t, effect, tt.cfg)
			require.False(t, firstLog.Has(adopted))
			b.blockKey(t, tt.ordering)

			in, log := b.adopter(t, effect, tt.cfg)

			require.True(t, log.Has(adopted, "ordering="+tt.ordering.String()))
			requireOutcome(t, in, keyed("webhook", "k"), handler.Stored)
			requireOutcome(t, in, keyed("other", "new"), tt.ofNewKey)
			works(t, in)
			b.awaitPoll(t, in)
			require.Zero(t, b.Effects(t, "behind")+b.Effects(t, "webhook"))
			b.requireRecorded(t, tt.ordering)
		})
	}
}

// A web process gets a webhook whose provider resends for a long time. "semel inbox purge" reads the recorded
// retention, so the process must record it, and keep the ordering of the other processes.
func TestAdoptedOrdering_RecordsItsRetention(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in, _ := b.adopter(t, effect, inbox.Config{})
	b.startWith(t, inbox.Strict)

	inboxkit.Receive(t, in, webhook.Stripe(inboxkit.ProviderSecret), webhook.Config{})

	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM consumers WHERE (settings ->> 'retention')::numeric = extract(epoch FROM provider_retention)`))
	b.requireRecorded(t, inbox.Strict)
}

// The other processes change their ordering while a worker runs. The worker must follow each change, also the
// one back to BestEffort, because it would do so at its next start.
func TestAdoptedOrdering_WhileWorking(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in, log := b.adopter(t, effect, inbox.Config{})
	works(t, in)
	b.awaitPoll(t, in)

	b.blockKey(t, inbox.Strict)
	awaitAdoption(t, log, inbox.Strict)
	requireOutcome(t, in, keyed("blocked", "k"), handler.Stored)
	testkit.Await(t, "the blocked key", func() bool { return len(in.Stats().BlockedKeys) == 1 })

	b.startWith(t, inbox.ViaInbox)
	awaitAdoption(t, log, inbox.ViaInbox)
	requireOutcome(t, in, keyed("stored", "new"), handler.Stored)

	b.startWith(t, inbox.BestEffort)
	awaitAdoption(t, log, inbox.BestEffort)
	requireOutcome(t, in, keyed("overtakes", "k"), handler.Processed)
	testkit.Await(t, "no blocked key", func() bool { return len(in.Stats().BlockedKeys) == 0 })
}

// A process has no Run or Work, and is idle while another one starts with Strict. Its very next message must
// have that ordering.
func TestAdoptedOrdering_WithoutAPoller(t *testing.T) {
	t.Parallel()

	calls := map[string]func(t *testing.T, b *testBundle, in *inbox.Inbox){
		"Process": func(t *testing.T, _ *testBundle, in *inbox.Inbox) {
			requireOutcome(t, in, keyed("next", "k"), handler.Stored)
		},
		"ProcessBatch": func(t *testing.T, _ *testBundle, in *inbox.Inbox) {
			require.Equal(t, []handler.Outcome{handler.Stored}, processAll(t, in, keyed("next", "k")))
		},
		"Replay": func(t *testing.T, b *testBundle, in *inbox.Inbox) {
			inboxkit.RequireReplayed(t, in, b.Letters(t)[0].ID, handler.Processed)
			require.Zero(t, b.Count(t, `SELECT count(*) FROM inbox_messages WHERE ready_at IS NULL`), "the next message is ready")
		},
	}
	for name, call := range calls {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, effect, inbox.Config{})
			testhook.Of(in).ReadPauseEvery(0) // as after an idle time
			require.NoError(t, in.Ready(t.Context()))
			b.blockKey(t, inbox.Strict)

			call(t, b, in)
		})
	}
}

// A process only stores, so it never reads the operator's pause. It must adopt the ordering nevertheless. A message
// that it has stored before must not overtake the dead letter of its key.
func TestAdoptedOrdering_OnlyStoring(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in, log := b.adopter(t, effect, inbox.Config{})
	b.blockKey(t, inbox.Strict)

	_, err := in.Store(t.Context(), keyed("webhook", "k"))

	require.NoError(t, err)
	require.True(t, log.Has(adopted, "ordering=strict"))
	worker := b.Inbox(t, effect, inbox.Config{Ordering: inbox.Strict})
	works(t, worker)
	testkit.Await(t, "the message to wait behind its key", func() bool {
		return b.Count(t, `SELECT count(*) FROM inbox_messages WHERE ready_at IS NOT NULL`) == 0
	})
	require.Zero(t, b.Effects(t, "webhook"))
}

// A process has stored messages under BestEffort, so all of them are ready. Once it has adopted Strict, the
// dead letter of the first one must block the others, and its replay must let them follow in their order.
func TestAdoptedOrdering_RowsStoredBefore(t *testing.T) {
	t.Parallel()

	b, ids := setup(t), []string{"first", "second", "third"}
	var mu sync.Mutex
	var handled []string
	var fixed bool
	h := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		mu.Lock()
		defer mu.Unlock()
		if msg.ID == "first" && !fixed {
			fixed = true
			return inboxkit.FailPermanently(ctx, tx, msg)
		}
		if slices.Contains(ids, msg.ID) {
			handled = append(handled, msg.ID)
		}
		return effect(ctx, tx, msg)
	}
	before, _ := b.adopter(t, h, inbox.Config{})
	for _, id := range ids {
		_, err := before.Store(t.Context(), keyed(id, "k"))
		require.NoError(t, err)
	}
	b.startWith(t, inbox.Strict)
	in, _ := b.adopter(t, h, inbox.Config{})

	works(t, in)
	testkit.Await(t, "the dead letter", func() bool { return len(b.Letters(t)) == 1 })
	b.awaitPoll(t, in)
	inboxkit.RequireReplayed(t, in, b.Letters(t)[0].ID, handler.Processed)

	testkit.Await(t, "the last message", func() bool { return b.Effects(t, "third") == 1 })
	mu.Lock()
	defer mu.Unlock()
	require.Equal(t, ids, handled)
}

// The ordering changes while the handler of a stored message runs, and the next message of its key is stored behind
// it. The first one ends under BestEffort, which readies no successor. The second must run nevertheless.
func TestAdoptedOrdering_MessageInFlight(t *testing.T) {
	t.Parallel()

	b := setup(t)
	entered, released := make(chan struct{}), make(chan struct{})
	release := sync.OnceFunc(func() { close(released) })
	in, log := b.adopter(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID == "first" {
			close(entered)
			<-released
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{})
	works(t, in)
	t.Cleanup(release)
	_, err := in.Store(t.Context(), keyed("first", "k"))
	require.NoError(t, err)
	<-entered

	b.startWith(t, inbox.ViaInbox)
	awaitAdoption(t, log, inbox.ViaInbox)
	_, err = in.Store(t.Context(), keyed("second", "k"))
	require.NoError(t, err)
	release()

	testkit.Await(t, "both effects", func() bool { return b.Effects(t, "first") == 1 && b.Effects(t, "second") == 1 })
}

// A strict ordering cannot work above READ COMMITTED. A running process must go on, free no message, and log the
// remedy. A new one is refused with that remedy.
func TestAdoptedOrdering_AboveReadCommitted(t *testing.T) {
	t.Parallel()

	const remedy = "set TxOptions.IsoLevel to pgx.ReadCommitted"
	b, log := setup(t), &testkit.Log{}
	pool := b.PoolWith(t, map[string]string{"default_transaction_isolation": "serializable"})
	in := b.Pausable(t, pool, effect, inbox.Config{Logger: log.Logger(slog.LevelInfo)})
	b.blockKey(t, inbox.Strict)

	works(t, in)
	b.awaitPoll(t, in)

	testkit.Await(t, "the remedy", func() bool { return log.Has("level=ERROR", "could not adopt", remedy) })
	require.False(t, log.Has(adopted))
	require.NoError(t, in.Ready(t.Context()))
	require.Zero(t, b.Effects(t, "behind"))

	err := b.InboxOn(t, pool, "shipping", effect, inbox.Config{}).Ready(t.Context())
	require.ErrorIs(t, err, inbox.ErrIsolation)
	require.ErrorContains(t, err, remedy)
	b.requireRecorded(t, inbox.Strict)

	remedied := inbox.Config{TxOptions: pgx.TxOptions{IsoLevel: pgx.ReadCommitted}}
	requireOutcome(t, b.InboxOn(t, pool, "shipping", effect, remedied), keyed("webhook", "k"), handler.Stored)
}

// A webhook arrives before the program has passed its source to Run. The process must end up with the same
// ordering, and the same record, as if Run had come first.
func TestAdoptedOrdering_SourceComesLater(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.blockKey(t, inbox.Strict)
	in, log := b.adopter(t, effect, inbox.Config{})
	requireOutcome(t, in, keyed("webhook", "k"), handler.Stored)

	start(t, in, newScripted())

	b.requireRecorded(t, inbox.BestEffort)
	require.True(t, log.Has("its default replaces the adopted ordering"))
	testkit.Await(t, "the freed messages", func() bool { return b.Effects(t, "behind")+b.Effects(t, "webhook") == 2 })
}

// Only a process that has left the choice open adopts an ordering, and only that of its own consumer and schema.
func TestAdoptedOrdering_Exceptions(t *testing.T) {
	t.Parallel()

	serial := inbox.Config{Serial: true, Retry: inbox.Retry{Attempts: 3}, MaxBatch: 1}
	viaInbox := inbox.Config{Ordering: inbox.ViaInbox}
	tests := []struct {
		name          string
		first, second inbox.Config
		consumer      string
		otherSchema   bool
	}{
		{name: "ChoseBestEffort", first: viaInbox, second: inbox.Config{Ordering: inbox.BestEffort}, consumer: "shipping"},
		{name: "ChoseSerial", first: viaInbox, second: serial, consumer: "shipping"},
		{name: "OthersAreSerial", first: serial, consumer: "shipping"},
		{name: "OtherConsumer", first: viaInbox, consumer: "billing"},
		{name: "OtherSchema", first: viaInbox, consumer: "shipping", otherSchema: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, log := setup(t), &testkit.Log{}
			require.NoError(t, b.Inbox(t, effect, tt.first).Ready(t.Context()))
			if tt.otherSchema {
				b = setup(t)
			}
			tt.second.Logger = log.Logger(slog.LevelInfo)

			requireOutcome(t, b.InboxOn(t, b.Pool, tt.consumer, effect, tt.second), keyed("evt_1", "k"), handler.Processed)

			require.False(t, log.Has(adopted))
		})
	}
}

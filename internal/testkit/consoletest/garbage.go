package consoletest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// The payloads on which a [Ledger] fails. It handles any other.
const (
	Garbage  = "garbage"  // the cause that the operator decides on
	Refused  = "refused"  // another cause, which makes a dead letter
	Deferred = "deferred" // another cause, which waits long for its retry
)

// Ledger is the strictly ordered consumer "ledger" in a schema of its own. Some of its messages are garbage.
type Ledger struct {
	*Service

	// Config is that of each replica that starts from now on.
	Config inbox.Config

	// Charges makes each message call a provider before its handler runs. It applies like Config.
	Charges bool

	// retries says whether garbage waits long for its retry. Otherwise it becomes a dead letter.
	retries bool
}

// NewLedger returns a ledger without a running replica. With retries, its garbage waits for a retry.
func NewLedger(t *testing.T, retries bool) *Ledger {
	t.Helper()
	l := &Ledger{Service: &Service{DB: pgtest.New(t)}, retries: retries}
	l.Exec(t, `CREATE TABLE effects (n bigint GENERATED ALWAYS AS IDENTITY, id text)`)
	l.Config = inbox.Config{
		Schema: l.Schema, Logger: slog.New(slog.DiscardHandler), Ordering: inbox.Strict, Workers: 2,
		QuickDelay: time.Millisecond, Retry: inbox.Retry{Delay: 1000 * time.Hour, MaxDelay: 1000 * time.Hour, MaxAge: 8000 * time.Hour},
	}
	var err error
	l.Inbox, err = inbox.New(l.Pool, "ledger", l.book, l.Config)
	require.NoError(t, err)
	return l
}

func (l *Ledger) book(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	switch string(msg.Payload) {
	case Garbage:
		err := fmt.Errorf("entry %s has no amount", msg.ID)
		if l.retries {
			return err
		}
		return handler.Permanent(err)
	case Refused:
		return handler.Permanent(errors.New("the account is closed"))
	case Deferred:
		return errors.New("the account is locked")
	}
	_, err := tx.Exec(ctx, `INSERT INTO effects (id) VALUES ($1)`, msg.ID)
	return err
}

// Replica runs a process of the consumer until stop is called or the test ends.
func (l *Ledger) Replica(t *testing.T) (stop func()) {
	t.Helper()
	pool, cfg := l.NewPool(t, 5), l.Config
	if l.Charges {
		cfg.Prepare = charge(t, pool, l.Schema)
	}
	in, err := inbox.New(pool, "ledger", l.book, cfg)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- in.Work(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		require.NoError(t, <-ended)
	})
	t.Cleanup(stop)
	return stop
}

// charge returns a step that calls a provider for each message. The provider always succeeds.
func charge(t *testing.T, pool *pgxpool.Pool, schema string) func(context.Context, *handler.Message) error {
	t.Helper()
	ledger, err := calls.New(pool, calls.Config{Schema: schema, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	provider := func(context.Context, string) ([]byte, error) { return []byte("charged"), nil }
	return func(ctx context.Context, msg *handler.Message) error {
		_, err := ledger.Do(ctx, msg, "charge", provider, calls.Options{KeyTTL: calls.NoKeys})
		return err
	}
}

// Entry returns message n of a key. Its id is like "a-7".
func Entry(key string, n int, payload string) *handler.Message {
	return &handler.Message{ID: fmt.Sprint(key, "-", n), Type: "entry", Key: []byte(key), Payload: []byte(payload)}
}

// Add stores one message of the key for each payload. Their numbers begin with first.
func (l *Ledger) Add(t *testing.T, key string, first int, payloads ...string) {
	t.Helper()
	messages := make([]*handler.Message, len(payloads))
	for i, payload := range payloads {
		messages[i] = Entry(key, first+i, payload)
	}
	_, err := l.Inbox.StoreAll(t.Context(), messages)
	require.NoError(t, err)
}

// AwaitFailed waits until n stored messages are dead or wait for a retry.
func (l *Ledger) AwaitFailed(t *testing.T, n int64) {
	t.Helper()
	l.Await(t, n, `SELECT count(*) FROM inbox_messages WHERE parked_at IS NOT NULL OR attempts > 0 AND lease_owner IS NULL`)
}

// Exhaust stores the payloads under the key "a" of a ledger with retries. The first has only one attempt, and
// becomes a dead letter. A replica with the usual retries then keeps running.
func (l *Ledger) Exhaust(t *testing.T, payloads ...string) {
	t.Helper()
	l.Add(t, "a", 0, payloads...)
	usual := l.Config
	l.Config.Retry.Attempts = 1
	stop := l.Replica(t)
	l.Await(t, 1, `SELECT count(*) FROM dead_letters WHERE reason = 'exhausted'`)
	stop()
	l.Config = usual
	l.Replica(t)
}

// StoppedDiscard starts the discard of the largest cause, and stops that job before its first letter.
func (l *Ledger) StoppedDiscard(t *testing.T, drain bool) {
	t.Helper()
	groups, err := dlqstore.New(l.Schema).Groups(t.Context(), l.Pool, dlq.Filter{})
	require.NoError(t, err)
	jobs := dlqjobs.New(l.Schema)
	selection, err := jobs.Select(t.Context(), l.Pool, dlq.Filter{Group: groups.List[0].ID})
	require.NoError(t, err)
	job, err := jobs.Start(t.Context(), l.Pool, selection, dlqjobs.Config{Action: dlqjobs.Discard, By: "ann", Drain: drain})
	require.NoError(t, err)
	_, err = jobs.Stop(t.Context(), l.Pool, job.ID, "ann")
	require.NoError(t, err)
}

// Dropped returns the ids of the messages that have a discarded dead letter, sorted.
func (l *Ledger) Dropped(t *testing.T) []string {
	t.Helper()
	return l.texts(t, `SELECT ARRAY(SELECT message_text FROM dead_letters WHERE state = 'discarded' ORDER BY message_text COLLATE "C")`)
}

// Effects returns the ids of the handled messages, in their order.
func (l *Ledger) Effects(t *testing.T) []string {
	t.Helper()
	return l.texts(t, `SELECT ARRAY(SELECT id FROM effects ORDER BY n)`)
}

func (l *Ledger) texts(t *testing.T, sql string) (texts []string) {
	t.Helper()
	require.NoError(t, l.Pool.QueryRow(t.Context(), sql).Scan(&texts))
	return texts
}

// BusyKey blocks the key "a" on two replicas. Of its 400 messages the first and each hundredth after it is
// garbage, so 399 wait behind one that has failed.
//
// From the start of the first job, further messages of the key arrive, and the first of them is garbage too.
// verify requires that the four were dropped, that the others of the 400 were handled in their order, and
// that the later garbage blocks the key.
func (l *Ledger) BusyKey(t *testing.T) (verify func()) {
	t.Helper()
	var payloads, good []string
	for n := range 400 {
		if n%100 == 0 {
			payloads = append(payloads, Garbage)
		} else {
			payloads, good = append(payloads, "ok"), append(good, fmt.Sprint("a-", n))
		}
	}
	l.Add(t, "a", 0, payloads...)
	l.Replica(t)
	l.Replica(t)
	l.AwaitFailed(t, 1)

	var traffic sync.WaitGroup
	traffic.Go(func() { l.trickle(t) })
	t.Cleanup(traffic.Wait)
	return func() {
		t.Helper()
		require.Equal(t, good, l.Effects(t))
		l.AwaitFailed(t, 1)
		require.Equal(t, []string{"a-0", "a-100", "a-200", "a-300"}, l.Dropped(t))
	}
}

// trickle stores the later messages of [Ledger.BusyKey] until the test ends.
func (l *Ledger) trickle(t *testing.T) {
	ctx := t.Context()
	err := testkit.Poll(ctx, "a job", func() (started bool) {
		return l.Pool.QueryRow(ctx, `SELECT EXISTS (SELECT FROM dead_letter_jobs)`).Scan(&started) == nil && started
	})
	for n, payload := 400, Garbage; err == nil; n, payload = n+1, "ok" {
		_, err = l.Inbox.Store(ctx, Entry("a", n, payload))
		<-time.After(50 * time.Millisecond)
	}
	if ctx.Err() == nil {
		t.Error(err)
	}
}

package main_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/scenes"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
)

type shownWait struct {
	For      string    `json:"waits_for"`
	Since    time.Time `json:"waits_since"`
	Messages int
}

func backlogsOf(t *testing.T, db *pgtest.DB) []shownWait {
	t.Helper()
	var status struct{ Consumers []struct{ Lines []shownWait } }
	require.NoError(t, json.Unmarshal([]byte(mustRun(t, db, "status", "-json")), &status))
	return status.Consumers[0].Lines
}

// awaitOutput repeats a command, because a message is taken for a moment in each fetch from its backlog.
func awaitOutput(t *testing.T, db *pgtest.DB, want string, args ...string) {
	t.Helper()
	testkit.Await(t, want, func() bool { return strings.Contains(mustRun(t, db, args...), want) })
}

// A provider limits one account. Each command names it, also for the messages behind their key,
// and none reports a failure.
func TestAccountBacklogs_WhoWaitsForWhat(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, ordering := range []inbox.Ordering{inbox.BestEffort, inbox.Strict, inbox.ViaInbox} {
		t.Run(ordering.String(), func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			provider := scenes.NewProvider(t, httpbreaker.Config{})
			scenes.HoldOrders(t, db, provider.Consumer(t, db, inbox.Config{Ordering: ordering, Held: inbox.HeldInInbox}))
			const waits = `waiting for "acct_7" since 2`

			require.Regexp(t, `(?s)no action required.*running, some messages waiting.*\nshipping +acct_7 +12 +2`, mustRun(t, db, "status"))
			backlogs := backlogsOf(t, db)
			require.Len(t, backlogs, 1)
			require.Equal(t, shownWait{"acct_7", backlogs[0].Since, 12}, backlogs[0])
			require.WithinDuration(t, time.Now(), backlogs[0].Since, 10*time.Minute)
			require.Equal(t, 12, strings.Count(mustRun(t, db, "inbox", "list"), waits))
			require.Equal(t, 12, strings.Count(mustRun(t, db, "inbox", "list", "-json"), `"waits_for": "acct_7"`))
			awaitOutput(t, db, "in its turn", "inbox", "list")
			awaitOutput(t, db, waits, "show", "evt-5")
			require.Regexp(t, waits+`.*, behind evt-1\n`, mustRun(t, db, "show", "evt-12"))
			require.Contains(t, mustRun(t, db, "show", "evt-12", "-json"), `"waits_for": "acct_7"`)
			require.Contains(t, mustRun(t, db, "inbox", "show", "-consumer", "shipping", "evt-5"), waits)
			require.NotContains(t, mustRun(t, db, "show", "evt-13", "-json"), "waits_for")
			require.Contains(t, mustRun(t, db, "inbox", "groups"), "no matching messages are waiting for a retry")
			require.Contains(t, mustRun(t, db, "inbox", "status", "-json"), `"next_due": null`)
		})
	}
}

// Running a held message now costs it no attempt and no place. A pause stops its backlog, and the
// removal of a key's first message lets the others follow.
func TestAccountBacklogs_Actions(t *testing.T) {
	t.Parallel()
	services.Long(t)

	for _, ordering := range []inbox.Ordering{inbox.BestEffort, inbox.Strict} {
		t.Run(ordering.String(), func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			provider := scenes.NewProvider(t, httpbreaker.Config{})
			provider.RetryAfter.Store(2)
			in := provider.Consumer(t, db, inbox.Config{Ordering: ordering, Held: inbox.HeldInInbox})
			scenes.HoldOrders(t, db, in)
			text := func(sql string) (s string) {
				require.NoError(t, db.Pool.QueryRow(t.Context(), sql).Scan(&s))
				return s
			}
			runNow := func(id string) result {
				return semel(t, db.URL, "inbox", "run-now", "-consumer", "shipping", id, "-yes", "-schema", db.Schema)
			}
			const place = `SELECT (seq, attempts, waits_since)::text FROM inbox_messages WHERE message_text = 'evt-9'`
			before := text(place)

			testkit.Await(t, "a message that is not taken", func() bool { return runNow("evt-9").code == 0 })
			awaitOutput(t, db, "in its turn", "inbox", "list", "-key", "order-9")
			require.Equal(t, before, text(place))
			follower := runNow("evt-12")
			require.Contains(t, follower.stdout+follower.stderr, "it is waiting for message evt-1 of its key")

			mustRun(t, db, "consumer", "pause", "shipping", "-why", "test", "-yes")
			testkit.Await(t, "the pause", func() bool { return len(in.Stats().PausedBy) > 0 && in.Stats().Running == 0 })
			provider.RetryAfter.Store(0)
			testkit.Never(t, "a fourth processed message", 4*time.Second, func() bool { return in.Stats().Processed > 3 })
			require.Equal(t, 12, backlogsOf(t, db)[0].Messages)

			mustRun(t, db, "inbox", "remove", "-consumer", "shipping", "evt-1", "-yes")
			mustRun(t, db, "consumer", "resume", "shipping", "-yes")
			testkit.Await(t, "all other messages", func() bool { return in.Stats().Processed == 14 })
			require.Equal(t, "evt-11 evt-12", text(`
				SELECT string_agg(message_text, ' ' ORDER BY processed_at) FROM processed_messages
				WHERE outcome = 1 AND message_text IN ('evt-1', 'evt-11', 'evt-12')`))
			require.Empty(t, backlogsOf(t, db))
		})
	}
}

// After an outage, a provider keeps failing the first message of an account's only key. semel check
// blamed the provider and quoted the outage's 503, instead of naming the message and its error.
func TestAccountBacklogs_FirstMessageOfTheOnlyKeyFails(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	provider := scenes.NewProvider(t, httpbreaker.Config{Breaker: breaker.Config{OpenFor: 200 * time.Millisecond, OpenMax: time.Second}})
	provider.RetryAfter.Store(0)
	provider.Status.Store(http.StatusServiceUnavailable)
	in, msgs := provider.Consumer(t, db, inbox.Config{}), scenes.Orders(4)
	for _, msg := range msgs {
		msg.Key, msg.Source = msgs[0].Key, "acct_7"
	}
	scenes.Deliver(t, in, msgs...)
	awaitCheck := func(want string) (out string) {
		testkit.Await(t, want, func() bool {
			require.NoError(t, in.FlushActivity(t.Context()))
			out = unwrapped(mustRun(t, db, "check"))
			return strings.Contains(out, want)
		})
		return out
	}
	awaitCheck("status 503")

	provider.Status.Store(http.StatusInternalServerError)

	out := awaitCheck("status 500")
	const doubt = `only message "evt-1" is available as the half-open probe of "acct_7", so either that message or the provider may be at fault`
	require.Contains(t, out, doubt)
	require.Contains(t, unwrapped(mustRun(t, db, "status")), `only message "evt-1"`)
	require.Contains(t, mustRun(t, db, "inbox", "accounts", "-over", "0", "-json"), "status 500")

	remove := regexp.MustCompile(`inbox remove -seq \d+`).FindString(out)
	mustRun(t, db, strings.Fields(remove+" -yes")...)
	provider.Status.Store(0)
	testkit.Await(t, "the later messages", func() bool { return in.Stats().Processed == 3 })
}

// Accounts delay each other for want of a setting, and semel check names that setting.
func TestAccountBacklogs_CheckNamesTheSetting(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name        string
		cfg         inbox.Config
		maxBreakers int
		want        string
		code        int
	}{
		{"SharedAccountBacklog", inbox.Config{Held: inbox.HeldInInbox}, 2, "httpbreaker.Config.MaxBreakers", 2},
		{"SharedInMemory", inbox.Config{Held: inbox.HeldInMemory}, 2, "httpbreaker.Config.MaxBreakers", 2},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			in := scenes.NewProvider(t, httpbreaker.Config{MaxBreakers: tt.maxBreakers}).Consumer(t, db, tt.cfg)
			msgs, queue := scenes.Orders(6), memory.NewQueue("orders")
			for i, msg := range msgs {
				msg.Source = fmt.Sprint("limited_", i)
			}
			require.NoError(t, errors.Join(queue.Publish(t.Context(), msgs)...))
			scenes.Run(t, func(ctx context.Context) error { return in.Run(ctx, memory.NewSource(queue)) })

			var r result
			testkit.Await(t, tt.want, func() bool {
				require.NoError(t, in.FlushActivity(t.Context()))
				r = semel(t, db.URL, "check", "-schema", db.Schema)
				return strings.Contains(unwrapped(r.stdout), tt.want)
			})

			require.Equal(t, tt.code, r.code, r.stdout)
		})
	}
}

// The name of an account comes from a customer. It must not reach a terminal as a code or as a new line.
func TestAccountBacklogs_NamesAreText(t *testing.T) {
	t.Parallel()

	const name = "a\x1b[2J\u202e\nforged %s"
	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `
		WITH registered AS (INSERT INTO consumers (id, name) VALUES (consumer_id('billing'), 'billing'))
		INSERT INTO inbox_messages (consumer_id, message_id, message_text, ready_at, waits_for, waits_since)
		SELECT consumer_id('billing'), message_id(n::text), n, now() + interval '1 h',
			CASE n WHEN 1 THEN $1 WHEN 2 THEN '' ELSE n::text END, now() - interval '1 min' / n
		FROM generate_series(1, 25) AS n`, name)
	require.NoError(t, err)

	for _, command := range []string{"status", "check", "show 1", "inbox list", "inbox show -consumer billing 1"} {
		for _, format := range []string{"", " -json"} {
			out := mustRun(t, db, strings.Fields(command+format)...)
			require.Contains(t, out, "forged", command)
			require.NotRegexp(t, "\x1b|\u202e|\nforged|%!", out, command)
		}
	}
	backlogs := backlogsOf(t, db)
	require.Len(t, backlogs, 25)
	require.Equal(t, name, backlogs[0].For)
	require.Contains(t, mustRun(t, db, "status"), "longest waits among 25 breakers")
	require.Contains(t, mustRun(t, db, "show", "2"), `waiting for "" since`)
}

func TestInbox_Accounts(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newShop(t)
	require.Equal(t, "no messages are waiting for any account\n", mustRun(t, s.db, "inbox", "accounts", "-over", "1h"))
	scenes.OneLimitedAccount(t, s.db)

	awaitOutput(t, s.db, " limited ", "inbox", "accounts", "-over", "0")
	require.Regexp(t, `shipping +acct_7 +limited +12 +unchanged for \d+ s +2h`, mustRun(t, s.db, "inbox", "accounts", "-over", "1s"))
	require.Contains(t, mustRun(t, s.db, "inbox", "accounts", "-over", "0", "-json"), `"growth": null`)
	require.Regexp(t, `\nevt-1 .* 2\n`, mustRun(t, s.db, "inbox", "accounts", "-consumer", "shipping", "acct_7"))
	require.Equal(t, 2, s.semel(t, "inbox", "accounts", "acct_7").code)
	require.Contains(t, mustRun(t, s.db, "status"), "the longest began at")
}

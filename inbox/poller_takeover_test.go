package inbox_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/release"
	"github.com/semel-go/semel/internal/testkit/services"
)

const replicaSource = "../internal/testkit/release/testdata/replica/main.go"

// These tests run processes with default settings, in real time.
func TestTakeover(t *testing.T) {
	t.Parallel()
	services.Long(t)

	program := release.BuildCurrent(t, replicaSource)
	for name, test := range map[string]func(*fleet, *testing.T){
		"Kill": (*fleet).testKill, "Freeze": (*fleet).testFreeze, "SlowHandler": (*fleet).testSlowHandler,
		"ExhaustedPool": (*fleet).testExhaustedPool, "Outage": (*fleet).testOutage, "Poison": (*fleet).testPoison,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(&fleet{testBundle: setup(t), owner: program, other: program}, t)
		})
	}
}

// During an upgrade, either release takes over from the other.
func TestUpgrade_Takeover(t *testing.T) {
	t.Parallel()

	last, current := release.Last.Build(t, replicaSource), release.BuildCurrent(t, replicaSource)
	for name, f := range map[string]*fleet{
		"FromLast": {owner: last, other: current},
		"ToLast":   {owner: current, other: last},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f.testBundle = setup(t)
			f.testKill(t)
		})
	}
}

// A process is killed amid a message, a timer and two calls. They stood still for a minute.
func (f *fleet) testKill(t *testing.T) {
	f.put(t, "plain.a.1", "plain.a.2", "keyed.b", "keyless.c")
	require.NoError(t, pgx.BeginFunc(t.Context(), f.Pool, func(tx pgx.Tx) error {
		return inbox.NewTimers(f.Schema, "shipping").Set(t.Context(), tx, inbox.Timer{ID: "timer", Type: "plain"})
	}))
	owner, _ := f.startBlocked(t, 4)
	f.start(t, f.other, answers(http.StatusOK))

	owner.Kill()

	killed := time.Now()
	require.Zero(t, f.Count(t, `SELECT count(*) FROM inbox_messages
		WHERE message_type <> 'keyless' AND ready_at > clock_timestamp() + interval '10 s'`))
	for _, id := range []string{"plain.a.1", "plain.a.2", "timer", "keyed.b"} {
		awaitSlowly(t, "the effect of "+id, func() bool { return f.Effects(t, id) == 1 })
		t.Logf("%s took effect after %s", id, time.Since(killed).Round(100*time.Millisecond))
	}
	dead := f.awaitOutcomes(t, 5)
	require.Len(t, f.sent("keyless.c", "key"), 1)
	require.Equal(t, map[string]dlq.Reason{"keyless.c": dlq.CallUnknown}, dead)
	require.Len(t, slices.Compact(f.sent("keyed.b", "key")), 1)
}

// A process is frozen for 30 s, loses its leases, and continues. Only the call without the ledger is repeated.
func (f *fleet) testFreeze(t *testing.T) {
	f.put(t, "plain.a.1", "keyless.a.2", "plain.a.3", "keyed.b", "keyless.c", "bare.d")
	owner, unblock := f.startBlocked(t, 4)
	require.NoError(t, owner.Signal(syscall.SIGSTOP))
	other := f.start(t, f.other, answers(http.StatusOK))

	time.Sleep(30 * time.Second)
	require.Equal(t, 1, f.Effects(t, "keyed.b"), "the other keys have moved")
	require.Zero(t, f.Effects(t, "plain.a.3"), "the frozen handler still holds its key")
	require.Empty(t, f.Letters(t), "the call without a key is left to its owner")
	unblock()
	require.NoError(t, owner.Signal(syscall.SIGCONT))

	f.awaitOutcomes(t, 6)
	other.Kill()
	f.put(t, "plain.a.last", "plain.b.last", "plain.c.last", "plain.d.last") // these wait for the owner's earlier messages
	require.Subset(t, map[string]dlq.Reason{"keyless.c": dlq.CallUnknown}, f.awaitOutcomes(t, 10), "its answer races with its timeout")
	require.Len(t, f.sent("keyless.a.2", "key"), 1)
	require.Len(t, f.sent("keyless.c", "key"), 1)
	require.Len(t, slices.Compact(f.sent("keyed.b", "key")), 1)
	require.Len(t, f.sent("bare.d", "key"), 2)
}

// Each attempt outlasts the first lease and fails. With only short leases, the pollers would
// take the message from each other, and repeat its first attempts.
func (f *fleet) testSlowHandler(t *testing.T) {
	ids := []string{"plain.a", "plain.b", "plain.c", "plain.d"}
	f.put(t, ids...)
	for range 2 {
		f.start(t, f.owner, func(r *http.Request) int {
			if r.FormValue("attempt") == "3" {
				return http.StatusOK
			}
			time.Sleep(13 * time.Second)
			return http.StatusInternalServerError
		})
	}

	require.Empty(t, f.awaitOutcomes(t, len(ids)))
	for _, id := range ids {
		require.Contains(t, []string{"123", "1123"}, strings.Join(f.sent(id, "attempt"), ""))
	}
}

// A process has no free connection for 30 s, and can open none. Another one takes its messages, and postpones them.
// The first must not run those that it still has in memory.
func (f *fleet) testExhaustedPool(t *testing.T) {
	f.put(t, "bare.a.1", "plain.a.2", "bare.a.3")
	owner, unblock := f.startBlocked(t, 1)
	require.NoError(t, owner.Send("exhaust"))
	peer{owner.Process}.await(t, "exhausted")
	owner.database.Refuse(true)
	unblock()
	other := f.start(t, f.other, answers(http.StatusTooEarly))
	awaitSlowly(t, "three messages with one attempt", func() bool { return f.Count(t, `SELECT count(*) FROM inbox_messages WHERE attempts = 1`) == 3 })
	other.Kill()
	owner.database.Refuse(false)

	f.put(t, "plain.a.last")
	awaitSlowly(t, "the effect of the last message", func() bool { return f.Effects(t, "plain.a.last") == 1 })

	require.Empty(t, f.Letters(t))
	require.Len(t, f.sent("bare.a.1", "attempt"), 2, "one run is uncounted")
	require.Len(t, f.sent("plain.a.2", "attempt"), 1)
	require.Len(t, f.sent("bare.a.3", "attempt"), 1)
}

// The database is unavailable for 30 s, and the owner is the last to reconnect. The other process
// must not mistake the expired leases for a crash.
func (f *fleet) testOutage(t *testing.T) {
	f.Exec(t, `CREATE TABLE marks (id uuid)`)
	f.Exec(t, `CREATE FUNCTION mark() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT
		AS $$ BEGIN INSERT INTO marks VALUES (NEW.message_id); RETURN NULL; END $$`)
	f.Exec(t, `CREATE TRIGGER mark AFTER INSERT ON attempt_journal FOR EACH ROW EXECUTE FUNCTION mark()`)
	other := f.start(t, f.other, answers(http.StatusOK))
	f.put(t, "plain.first")
	f.awaitOutcomes(t, 1)
	other.cutOff()
	f.put(t, "plain.a.1", "keyless.a.2", "bare.a.3", "keyed.b")
	owner, unblock := f.startBlocked(t, 2)
	owner.cutOff()
	unblock()

	time.Sleep(23 * time.Second)
	other.database.Refuse(false)
	time.Sleep(7 * time.Second)
	owner.database.Refuse(false)

	require.Empty(t, f.awaitOutcomes(t, 5))
	require.Zero(t, f.Count(t, `SELECT count(*) FROM effects WHERE attempt > 1`))
	require.Zero(t, f.Count(t, `SELECT count(*) FROM marks`), "no message is suspected of a crash")
	require.Len(t, f.sent("keyless.a.2", "key"), 1)
	require.Len(t, f.sent("bare.a.3", "key"), 1)
}

// A message crashes each process that runs it, while others run beside it or wait behind it.
func (f *fleet) testPoison(t *testing.T) {
	f.put(t, "plain.a.poison", "plain.a.2", "plain.b", "plain.c")
	crash := func(r *http.Request) int {
		time.Sleep(time.Second)
		if r.FormValue("id") == "plain.a.poison" {
			return http.StatusGone
		}
		time.Sleep(time.Second)
		return http.StatusOK
	}
	for range 3 {
		select {
		case <-f.start(t, f.owner, crash).Exited():
		case <-time.After(child.Timeout):
			t.Fatal("the message has not had its three runs")
		}
	}
	f.start(t, f.owner, crash)

	require.Equal(t, map[string]dlq.Reason{"plain.a.poison": dlq.Crashed}, f.awaitOutcomes(t, 4))
	require.Len(t, f.sent("plain.a.poison", "attempt"), 3)
}

// fleet starts the programs of [replicaSource], and records their requests.
type fleet struct {
	*testBundle

	// owner is the program that takes the messages first. other is the program beside it.
	owner, other string

	mu       sync.Mutex // guards requests
	requests []url.Values
}

type replica struct {
	*child.Process
	database *faultproxy.Proxy
}

func (r replica) cutOff() {
	r.database.Refuse(true)
	r.database.Cut()
}

// put stores messages whose ids begin with "type.key".
func (f *fleet) put(t *testing.T, ids ...string) {
	t.Helper()
	in := f.Inbox(t, effect, inbox.Config{})
	for _, id := range ids {
		parts := strings.Split(id, ".")
		msg := keyed(id, parts[1])
		msg.Type, msg.Payload = parts[0], []byte(`{}`)
		_, err := in.Store(t.Context(), msg)
		require.NoError(t, err)
	}
}

func (f *fleet) start(t *testing.T, program string, status func(*http.Request) int) replica {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f.mu.Lock()
		f.requests = append(f.requests, r.URL.Query())
		f.mu.Unlock()
		w.WriteHeader(status(r))
	}))
	t.Cleanup(server.Close)
	database, err := url.Parse(f.URL)
	require.NoError(t, err)
	proxy := faultproxy.New(t, database.Host)
	database.Host = proxy.Addr()
	command := exec.Command(program, database.String(), f.Schema, server.URL)
	var log testkit.Log
	command.Stderr = &log
	process, err := child.Start(command)
	require.NoError(t, err)
	t.Cleanup(func() {
		process.Kill()
		if t.Failed() {
			t.Logf("a replica logged:\n%.5000s", &log)
		}
	})
	return replica{process, proxy}
}

// startBlocked starts the owner, and returns when n of its runs wait for unblock.
func (f *fleet) startBlocked(t *testing.T, n int) (owner replica, unblock func()) {
	t.Helper()
	blocked, unblock := context.WithCancel(t.Context())
	var running atomic.Int64
	owner = f.start(t, f.owner, func(*http.Request) int {
		running.Add(1)
		<-blocked.Done()
		return http.StatusOK
	})
	testkit.Await(t, "the owner's runs", func() bool { return running.Load() >= int64(n) })
	return owner, unblock
}

func answers(status int) func(*http.Request) int { return func(*http.Request) int { return status } }

// sent returns one field of each request for a message.
func (f *fleet) sent(id, field string) (values []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range f.requests {
		if r.Get("id") == id {
			values = append(values, r.Get(field))
		}
	}
	return values
}

// awaitOutcomes requires that each of n messages has one effect or a dead letter. It returns the reasons of those.
func (f *fleet) awaitOutcomes(t *testing.T, n int) map[string]dlq.Reason {
	t.Helper()
	awaitSlowly(t, "an empty inbox", func() bool { return f.InboxRows(t) == 0 })
	dead := make(map[string]dlq.Reason)
	for _, letter := range f.Letters(t) {
		dead[letter.Message.ID] = letter.Reason
	}
	require.Equal(t, n-len(dead), f.Count(t, `SELECT count(*) FROM effects`))
	require.Equal(t, n-len(dead), f.Count(t, `SELECT count(DISTINCT message_id) FROM effects`))
	return dead
}

func awaitSlowly(t *testing.T, what string, reached func() bool) {
	t.Helper()
	testkit.AwaitEvery(t, what, child.Timeout, 100*time.Millisecond, reached)
}

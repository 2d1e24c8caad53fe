package main_test

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"html"
	"maps"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/scenes"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A leased message was taken in the command, and delayed in the metrics. In each
// incident, the command, the console and the metrics show the same counts and states.
func TestStatus_AllViewsAgree(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	// These are the counts that each scene must show, so that three empty views cannot agree.
	want := map[string]map[string]int{
		"EveryMessageFails": {"delayed": 20},
		"FailingEvents":     {"pending": 1, "waiting": 30, "quarantined": 1},
		"OneBlockingKey":    {"blocked": 179, "dead": 129},
		"OneLimitedAccount": {"delayed": 10, "blocked": 2},
		"Healthy":           {"delayed": 1},
		"SlowHandler":       {"taken": 1, "blocked": 1, "unknown calls": 2},
	}
	slow := scenes.Scene{Name: "SlowHandler", Stage: slowHandler, Kinds: []health.Kind{health.UnknownCalls}}
	for _, scene := range append(scenes.All(), slow) {
		t.Run(scene.Name, func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			scene.Stage(t, db)
			pages, series := startViews(t, db)

			// The scene's processes go on, so a message may be in an attempt while one view is read.
			var command, console, metrics view
			for end := time.Now().Add(deadline); time.Now().Before(end); <-time.After(200 * time.Millisecond) {
				command, console, metrics = commandView(t, db), consoleView(t, pages), metricsView(t, series)
				haveCounts := maps.Equal(command.counts, want[scene.Name]) && maps.Equal(command.counts, console.counts) && maps.Equal(command.counts, metrics.counts)
				if haveCounts && command.consumer == console.consumer {
					break
				}
			}

			for name, v := range map[string]view{"command": command, "console": console, "metrics": metrics} {
				require.True(t, maps.Equal(want[scene.Name], v.counts), "%s: want %v, got %v", name, want[scene.Name], v.counts)
				require.Equal(t, len(scene.Kinds) > 0, v.needsPerson, name)
			}
			require.Equal(t, command.consumer, console.consumer)
			require.Equal(t, scene.Kinds, command.kinds)
			require.ElementsMatch(t, scene.Kinds, metrics.kinds)
		})
	}
}

// slowHandler is a worker that holds a stored message, with another behind it. One call is
// recorded as unknown, and one is still started although its message was superseded.
func slowHandler(t *testing.T, db *pgtest.DB) {
	t.Helper()
	in := scenes.NewInbox(t, db, inbox.Config{Ordering: inbox.ViaInbox}, func(*handler.Message) error {
		<-t.Context().Done()
		return nil
	})
	msgs := scenes.Orders(2)
	msgs[1].Key = msgs[0].Key
	scenes.Deliver(t, in, msgs...)
	_, err := db.Pool.Exec(t.Context(), `
		INSERT INTO calls (consumer_id, message_id, step, idempotency_key, state)
		SELECT consumer_id('shipping'), message_id(id), 'charge', id, state FROM (VALUES ('a', 4), ('b', 1), ('c', 1)) AS v (id, state);
		INSERT INTO processed_messages (consumer_id, message_id, outcome) VALUES (consumer_id('shipping'), message_id('b'), 2)`)
	require.NoError(t, err)
}

// view holds the counts and states of a scene in one view.
type view struct {
	// counts omits zeros.
	counts      map[string]int
	needsPerson bool

	// consumer has its condition and its waiting messages. The metrics lack it, and the console lacks kinds.
	consumer string
	kinds    []health.Kind
}

func (v *view) add(name string, n int) {
	if v.counts == nil {
		v.counts = map[string]int{}
	}
	if n != 0 {
		v.counts[name] += n
	}
}

// startViews starts a console, and returns the addresses of its pages and its metrics.
func startViews(t *testing.T, db *pgtest.DB) (pages, series monitored) {
	t.Helper()
	log := &testkit.Log{}
	cmd := program(t.Context(), db.URL, "console", "-schema", db.Schema, "-listen", "127.0.0.1:0", "-read-only", "-by", "ann", "-metrics-listen", "127.0.0.1:0")
	cmd.Stderr = log
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the test's context has killed it
	line, err := bufio.NewReader(stdout).ReadString('\n')
	require.NoError(t, err)
	return monitored(strings.Fields(line)[1]), monitorOf(t, log)
}

func commandView(t *testing.T, db *pgtest.DB) (v view) {
	t.Helper()
	var status struct {
		OK        bool
		Consumers []struct {
			Condition      string
			Waiting        *int
			WaitingAtLeast bool `json:"waiting_at_least"`
			Dead           int
			UnknownCalls   int `json:"unknown_calls"`
			Stored         struct{ Ready, Taken, Delayed, Behind, Parked int }
		}
		Outbox struct {
			Types []struct{ Pending, Waiting, Quarantined int } `json:"aggregate_types"`
		}
	}
	out := mustRun(t, db, "status", "-json")
	require.NoError(t, json.Unmarshal([]byte(out), &status))
	v.needsPerson, v.kinds = !status.OK, neededKinds(t, out)
	// The console shows a condition's text, which differs from these values in JSON.
	texts := map[string]string{
		"runs": "running", "runs, some messages wait": "running, some messages waiting", "does not run": "not running",
		"runs, some messages fail": "running, some messages failing", "may not run": "possibly not running",
		"does not report": "not reporting", "refuses webhooks": "rejecting webhooks",
	}
	for _, c := range status.Consumers {
		condition := cmp.Or(texts[c.Condition], c.Condition)
		v.consumer = condition + ", unknown"
		if c.Waiting != nil {
			v.consumer = fmt.Sprint(condition, ", ", health.Count{N: int64(*c.Waiting), AtLeast: c.WaitingAtLeast})
		}
		v.add("ready", c.Stored.Ready)
		v.add("taken", c.Stored.Taken)
		v.add("delayed", c.Stored.Delayed)
		v.add("blocked", c.Stored.Behind+c.Stored.Parked)
		v.add("dead", c.Dead)
		v.add("unknown calls", c.UnknownCalls)
	}
	for _, events := range status.Outbox.Types {
		v.add("pending", events.Pending)
		v.add("waiting", events.Waiting)
		v.add("quarantined", events.Quarantined)
	}
	return v
}

func consoleView(t *testing.T, pages monitored) (v view) {
	t.Helper()
	_, overview := pages.get(t, "")
	_, waiting := pages.get(t, "waiting")
	v.needsPerson = !strings.Contains(overview, "Nothing requires action")
	for _, cells := range rowsOf(overview, "Consumers") {
		v.consumer = cells[0] + ", " + cells[2]
		v.add("dead", number(t, cells[3]))
	}
	for _, cells := range rowsOf(overview, "Unpublished events") {
		for i, name := range []string{"pending", "waiting", "quarantined"} {
			v.add(name, number(t, cells[i]))
		}
	}
	for _, cells := range rowsOf(waiting, "All stored messages") {
		for i, name := range []string{"delayed", "ready", "taken", "blocked", "blocked"} {
			v.add(name, number(t, cells[i]))
		}
	}
	if badge := regexp.MustCompile(`>Calls <b>(\d+)`).FindStringSubmatch(overview); badge != nil {
		v.add("unknown calls", number(t, badge[1]))
	}
	return v
}

// rowsOf returns the texts of the data cells in the table with a heading. It omits a cell's second line.
func rowsOf(page, heading string) (rows [][]string) {
	_, table, _ := strings.Cut(page, "<h2>"+heading+"</h2>")
	table, _, _ = strings.Cut(table, "</table>")
	for row := range strings.SplitSeq(table, "</tr>") {
		var cells []string
		for _, cell := range regexp.MustCompile(`(?s)<td.*?(<br>|</td>)`).FindAllString(row, -1) {
			cells = append(cells, html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(cell, "")))
		}
		if cells != nil {
			rows = append(rows, cells)
		}
	}
	return rows
}

func metricsView(t *testing.T, series monitored) (v view) {
	t.Helper()
	_, body := series.get(t, "/metrics")
	for _, match := range regexp.MustCompile(`(?m)^semel_backlog_(?:stored_messages|events)\{.*state="(\w+)"\} (\d+)$`).FindAllStringSubmatch(body, -1) {
		v.add(match[1], number(t, match[2]))
	}
	for _, match := range regexp.MustCompile(`(?m)^semel_backlog_(dead|unknown_calls)\w*\{.*\} (\d+)$`).FindAllStringSubmatch(body, -1) {
		v.add(strings.ReplaceAll(match[1], "_", " "), number(t, match[2]))
	}
	for _, match := range regexp.MustCompile(`(?m)^semel_concerns\{kind="(\w+)"`).FindAllStringSubmatch(body, -1) {
		v.needsPerson, v.kinds = true, append(v.kinds, health.Kind(match[1]))
	}
	return v
}

func number(t *testing.T, text string) int {
	t.Helper()
	n, err := strconv.Atoi(text)
	require.NoError(t, err)
	return n
}

// badDay has a stopped consumer with dead letters, a running one, and events without a relay.
func badDay(t *testing.T) *pgtest.DB {
	t.Helper()
	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `
		INSERT INTO consumers (id, name) SELECT consumer_id(name), name FROM unnest('{billing,shipping}'::text[]) AS name;
		INSERT INTO activity_processes (id, name, consumer_id, started_at, seen_at)
		SELECT gen_random_uuid(), name, id, now() - interval '9 days', now() + CASE name WHEN 'billing' THEN interval '1 h' ELSE '-3 days' END FROM consumers;
		INSERT INTO dead_letters (consumer_id, message_id, reason, errors, first_failed_at, last_failed_at)
		SELECT consumer_id('shipping'), gen_random_uuid(), 'permanent', '{no such order}', '2026-03-01Z', '2026-03-01Z' FROM generate_series(1, 3);
		INSERT INTO inbox_messages (consumer_id, message_id, stored_at, ready_at)
		VALUES (consumer_id('billing'), gen_random_uuid(), now() - interval '50 h', now() + interval '1 h');
		SELECT outbox_write('order', '1', 'OrderPacked', '{}');
		UPDATE outbox SET created_at = now() - interval '74 h'`)
	require.NoError(t, err)
	return db
}

// No command gave an overview, so an operator without the console ran five of them.
// The command status shows the concerns, the causes, the consumers and the events.
func TestStatus(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	got := transcript(t, pgtest.New(t), "status") + transcript(t, badDay(t), "status", "status -json")

	got = regexp.MustCompile(`\d{4}-\d\d-\d\d[ T][\d:.]+Z`).ReplaceAllString(got, "2026-03-01 10:00:00Z")
	requireGolden(t, "overview.txt", regexp.MustCompile(`"(bytes|oldest_seconds)": [\d.]+`).ReplaceAllString(got, `"$1": 1`))
}

func TestStatus_UnreadablePartIsUnknown(t *testing.T) {
	t.Parallel()

	db := badDay(t)
	_, err := db.Pool.Exec(t.Context(), `ALTER TABLE dead_letters RENAME TO gone; ALTER TABLE activity_processes RENAME TO gone_too`)
	require.NoError(t, err)

	r := semel(t, db.URL, "status", "-schema", db.Schema)

	require.Equal(t, 1, r.code)
	for _, text := range []string{"the dead letters cannot be read", "shipping unknown unknown unknown unknown", "order 1 0 0 3d"} {
		require.Contains(t, unwrapped(r.stdout), text)
	}
}

// If the jobs could not be read, the command printed only that error, and no concern.
func TestStatus_UnreadableJobsHideNothing(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := badDay(t)
	_, err := db.Pool.Exec(t.Context(), `ALTER TABLE dead_letter_job_results RENAME TO gone`)
	require.NoError(t, err)

	text, asJSON := semel(t, db.URL, "status", "-schema", db.Schema), semel(t, db.URL, "status", "-json", "-schema", db.Schema)

	require.Equal(t, 1, text.code)
	require.Contains(t, text.stdout, "the jobs cannot be read")
	require.Contains(t, text.stdout, `"shipping" has 3 open dead letters`)
	require.Contains(t, asJSON.stdout, `"jobs": null`)
}

// The list held two connections, so it failed for a role that may have only one.
func TestConsumer_ListNeedsOneConnection(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := badDay(t)
	role, password := db.Schema+"_script", rand.Text()
	_, err := db.Pool.Exec(t.Context(), fmt.Sprintf(`
		CREATE ROLE %[1]s LOGIN PASSWORD '%[3]s' CONNECTION LIMIT 1;
		GRANT %[1]s TO CURRENT_USER;
		GRANT USAGE ON SCHEMA %[2]s TO %[1]s;
		GRANT SELECT ON ALL TABLES IN SCHEMA %[2]s TO %[1]s`, role, db.Schema, password))
	require.NoError(t, err)
	t.Cleanup(func() {
		_, err := db.Pool.Exec(context.Background(), `DROP OWNED BY `+role+`; DROP ROLE `+role)
		require.NoError(t, err)
	})
	address, err := url.Parse(db.URL)
	require.NoError(t, err)
	address.User = url.UserPassword(role, password)

	r := semel(t, address.String(), "consumer", "list", "-schema", db.Schema)

	require.Zero(t, r.code, r.stderr)
	require.Contains(t, unwrapped(r.stdout), "billing not paused")
}

// A consumer that no operator has paused may have stopped days ago. The list shows its condition and its counts.
func TestConsumer_ListSaysMore(t *testing.T) {
	t.Parallel()

	db := badDay(t)
	_, err := db.Pool.Exec(t.Context(), `INSERT INTO dead_letters (consumer_id, message_id, reason) VALUES (7, gen_random_uuid(), 'permanent')`)
	require.NoError(t, err)

	text, asJSON := mustRun(t, db, "consumer", "list"), mustRun(t, db, "consumer", "list", "-json")

	require.Equal(t, "CONSUMER STATE SINCE BY WHY CONDITION WAITING DEAD "+
		"billing not paused - - - running 1 0 shipping not paused - - - not running unknown 3", unwrapped(text), "only registered consumers are listed")
	var consumers []map[string]any
	require.NoError(t, json.Unmarshal([]byte(asJSON), &consumers))
	require.Subset(t, consumers[1], map[string]any{"consumer": "shipping", "paused": false, "condition": "does not run", "dead": 3.0})
}

// The list said "not paused" beside the condition "paused: database commits lost".
func TestConsumer_StateAgreesWithCondition(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := withLosses(t)

	require.Contains(t, unwrapped(mustRun(t, db, "consumer", "list")), "shipping self-paused - - - paused: database commits lost")
	require.Contains(t, mustRun(t, db, "consumer", "resume", "shipping", "-yes"), `"shipping" is not paused by an operator`)
}

// Every message has failed for over a minute, and a replay has stopped by itself. The exit code stays 0 for
// a fault that may be short, but neither command may say that all is well, and status lists the job.
func TestStatus_AllFailAndAStoppedJob(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	exec := func(sql string) {
		_, err := db.Pool.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	exec(`INSERT INTO consumers (id, name) VALUES (consumer_id('shipping'), 'shipping');
		INSERT INTO activity_figures (consumer_id, minute, failed)
		SELECT consumer_id('shipping'), date_trunc('minute', now()) + n * interval '1 min', 30 FROM unnest('{-2,0}'::int[]) AS n`)
	for _, command := range []string{"status", "check"} {
		text := unwrapped(transcript(t, db, command))
		require.Contains(t, text, `all messages of "shipping" are failing; if that lasts, action is required`)
		require.NotContains(t, text, "no action required")
		require.Contains(t, text, "exit 0")
	}

	exec(`INSERT INTO dead_letters (consumer_id, message_id, reason, payload) VALUES (consumer_id('shipping'), gen_random_uuid(), 'exhausted', 'x')`)
	jobs := dlqjobs.New(db.Schema)
	all, err := jobs.Select(t.Context(), db.Pool, dlq.Filter{Consumer: "shipping"})
	require.NoError(t, err)
	_, err = jobs.Start(t.Context(), db.Pool, all, dlqjobs.Config{Action: dlqjobs.Replay, By: "ben"})
	require.NoError(t, err)
	exec(`UPDATE dead_letter_jobs SET state = 'stopped', cause = 'die_again', ended_at = now()`)

	require.Contains(t, transcript(t, db, "status"), "stopped: die_again")
}

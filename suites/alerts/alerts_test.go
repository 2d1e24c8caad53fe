package alerts_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/scenes"
	"github.com/semel-go/semel/schema"
)

// Every message of a consumer failed, and no alert fired for hours. Each incident
// fires exactly its alerts, and a healthy service fires none.
func TestAlerts_Incidents(t *testing.T) {
	t.Parallel()

	server, semel := tool(t, "prometheus"), build(t)
	want := map[string][]string{
		"EveryMessageFails":     {"SemelMessagesFailing"},
		"StoppedSinceYesterday": {"SemelConsumerStopped"},
		"FailingEvents":         {"SemelEventsNotPublished", "SemelEventsQuarantined"},
		"OneBlockingKey":        {"SemelDeadLetters", "SemelKeysBlocked"},
		"OneLimitedAccount":     {"SemelAccountsWait"},
		"MessagesHaveNoKey":     {"SemelOrderNotKept"},
		"MessagesHaveNoType":    {"SemelMessagesWithoutEffect"},
		"EveryWebhookRefused":   {"SemelMessagesWithoutEffect"},
		"Healthy":               nil,
		"RelayAsOperator":       {"SemelMessagesFailing"},
		"RelayAlone":            {"SemelEventsQuarantined"},
	}
	jobs := map[string]string{}
	for _, scene := range scenes.All() {
		db := pgtest.New(t)
		scene.Stage(t, db)
		jobs[scene.Name] = semel.console(t, db, asRole(t, db, schema.Operator))
		if scene.Name == "EveryMessageFails" {
			jobs["RelayAsOperator"] = semel.relay(t, db, asRole(t, db, schema.Relay, schema.Operator))
		}
	}
	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `SELECT outbox_write('order', 'order-1', 'OrderPaid', '{}'); UPDATE outbox SET quarantined_at = now()`)
	require.NoError(t, err)
	jobs["RelayAlone"] = semel.relay(t, db, asRole(t, db, schema.Relay))

	p := startPrometheus(t, server, jobs)

	fired := func(job string) []string {
		return p.values(t, "alertname", fmt.Sprintf(`last_over_time(ALERTS{job=%q, alertstate="firing"}[1h])`, job))
	}
	for job := range jobs {
		require.Contains(t, want, job)
		testkit.Await(t, fmt.Sprint("the alerts ", want[job], " of ", job), func() bool { return len(fired(job)) >= len(want[job]) })
		// Between two scrapes, the rules run often enough to fire any further alert.
		testkit.Await(t, "two scrapes of the concerns of "+job, func() bool {
			return p.values(t, "job", fmt.Sprintf(`sum_over_time(semel_backlog_up{job=%q, table=~".*concerns"}[1h]) >= 2`, job)) != nil
		})
		require.Equal(t, want[job], fired(job), job)
	}
}

func TestAlerts_EachKindFiresOne(t *testing.T) {
	t.Parallel()

	promtool := tool(t, "promtool")
	rules, err := filepath.Abs(rulesFile)
	require.NoError(t, err)
	// These never need a person. They stand for the kinds of a newer library.
	others := []health.Kind{health.GoingBack, health.Duplicates, health.Unreadable}
	cases := fmt.Sprintf("rule_files: [%q]\ntests:\n", rules)
	for _, kind := range health.Kinds() {
		operator := "!="
		if slices.Contains(others, kind) {
			operator = "="
		}
		var count string
		if kind == health.Deleted { // its alert names the number of records
			count = `, {series: 'semel_backlog_deleted_records{job="shop", consumer="shipping", topic="orders"}', values: 15x2}`
		}
		cases += fmt.Sprintf(`
  - name: %[1]s
    interval: 1m
    input_series: [{series: 'semel_concerns{job="shop", kind="%[1]s", subject="shipping"}', values: 1x2}%[3]s]
    promql_expr_test:
      - {eval_time: 1m, expr: 'count(ALERTS{job="shop"})', exp_samples: [{value: 1}]}
      - {eval_time: 1m, expr: 'count(ALERTS{job="shop", alertstate="firing", alertname%[2]s"SemelOtherConcern"})', exp_samples: [{value: 1}]}
`, kind, operator, count)
	}

	out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", write(t, "cases.yml", cases)).CombinedOutput()

	require.NoError(t, err, "%s", out)
}

// binary is the path of the command semel.
type binary string

func build(t *testing.T) binary {
	t.Helper()
	path := filepath.Join(t.TempDir(), "semel")
	out, err := exec.CommandContext(t.Context(), "go", "build", "-C", "../..", "-o", path, "./cmd/semel").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return binary(path)
}

// console starts the console, and returns the address of its metrics.
func (b binary) console(t *testing.T, db *pgtest.DB, database string) string {
	t.Helper()
	return b.serve(t, []string{"DATABASE_URL=" + database}, "console", "-schema", db.Schema, "-read-only", "-listen", "127.0.0.1:0")
}

// relay starts a relay whose endpoint accepts everything, and returns the address of its metrics.
func (b binary) relay(t *testing.T, db *pgtest.DB, database string) string {
	t.Helper()
	endpoint := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(endpoint.Close)
	env := []string{"DATABASE_URL=" + database, "WEBHOOK_SECRET=whsec_" + strings.Repeat("A", 32)}
	return b.serve(t, env, "relay", "-schema", db.Schema, "-http", endpoint.URL)
}

func (b binary) serve(t *testing.T, env []string, args ...string) string {
	t.Helper()
	return start(t, "serving probes and metrics", env, string(b), append(args, "-metrics-listen", "127.0.0.1:0")...)
}

// asRole returns the connection string of a new database role with the given privileges.
func asRole(t *testing.T, db *pgtest.DB, roles ...schema.Role) string {
	t.Helper()
	name, password := "semel_test_"+strings.ToLower(rand.Text()[:16]), rand.Text()
	var sql strings.Builder
	fmt.Fprintf(&sql, "CREATE ROLE %s LOGIN PASSWORD '%s';\n", name, password)
	for _, role := range roles {
		require.NoError(t, schema.Grants(&sql, db.Schema, role, name))
	}
	_, err := db.Pool.Exec(t.Context(), sql.String())
	require.NoError(t, err)
	t.Cleanup(func() {
		_, err := db.Pool.Exec(context.WithoutCancel(t.Context()), `DROP OWNED BY `+name+`; DROP ROLE `+name)
		require.NoError(t, err)
	})
	u, err := url.Parse(db.URL)
	require.NoError(t, err)
	u.User = url.UserPassword(name, password)
	return u.String()
}

package main_test

import (
	"crypto/rand"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// monitored is the URL of a command's probes and metrics.
type monitored string

// monitorOf waits for the log line with the address.
func monitorOf(t *testing.T, log *testkit.Log) monitored {
	t.Helper()
	require.Eventually(t, func() bool { return log.Has("serving probes and metrics") }, deadline, tick, log)
	var line struct{ Address string }
	require.NoError(t, json.Unmarshal([]byte(log.Lines("serving probes and metrics")[0]), &line))
	return monitored("http://" + line.Address)
}

func (m monitored) get(t *testing.T, path string) (status int, body string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, string(m)+path, nil)
	require.NoError(t, err)
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	text, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	return resp.StatusCode, string(text)
}

// await returns the first answer that has the status and all parts.
func (m monitored) await(t *testing.T, path string, status int, parts ...string) (body string) {
	t.Helper()
	testkit.Await(t, path+" answers with "+http.StatusText(status)+" "+strings.Join(parts, ", "), func() bool {
		var got int
		got, body = m.get(t, path)
		for _, part := range parts {
			if !strings.Contains(body, part) {
				return false
			}
		}
		return got == status
	})
	return body
}

func startMonitoredRelay(t *testing.T, db *pgtest.DB, endpoint string) (*relayProcess, monitored) {
	t.Helper()
	p := startRelay(t, db, []string{"WEBHOOK_SECRET=" + signingSecret}, "-http", endpoint, "-metrics-listen", "127.0.0.1:0")
	return p, monitorOf(t, p.stderr)
}

func startMonitoredConsole(t *testing.T, db *pgtest.DB) (*testkit.Log, monitored) {
	t.Helper()
	log := &testkit.Log{}
	cmd := program(t.Context(), db.URL, "console", "-schema", db.Schema, "-listen", "127.0.0.1:0", "-read-only", "-metrics-listen", "127.0.0.1:0")
	cmd.Stderr = log
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the test's context has killed it
	return log, monitorOf(t, log)
}

// The documentation of telemetry/prometheus is the yardstick: a test of that module compares it with the collector.
func TestMonitor_NamesEqualTheModule(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `INSERT INTO consumers (id, name) VALUES (consumer_id('shipping'), 'shipping')`)
	require.NoError(t, err)
	writeEach(t, db, 1, "a")
	doc, err := os.ReadFile("../../telemetry/prometheus/doc.go")
	require.NoError(t, err)
	_, m := startMonitoredRelay(t, db, newReceiver(t, signingSecret, nil).URL)

	body := m.await(t, "/metrics", http.StatusOK, "semel_relay_published_events_total{", "semel_backlog_event_age_seconds{",
		`semel_backlog_dead_letters{consumer="shipping"} 0`, "go_goroutines ", "process_cpu_seconds_total ")

	for _, family := range regexp.MustCompile(`# HELP (semel_\w+) (.*)\n# TYPE \w+ (\w+)\n\w+(\{.*\})? `).FindAllStringSubmatch(body, -1) {
		name, help, kind, labels := family[1], family[2], family[3], regexp.MustCompile(`="[^"]*"`).ReplaceAllString(family[4], "")
		require.Contains(t, string(doc), "- "+name+labels+": "+help+"\n")
		require.Equal(t, strings.HasSuffix(name, "_total"), kind == "counter", name)
	}
	require.NotContains(t, body, signingSecret)
}

func TestMonitor_DatabaseOutage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, start := range map[string]func(*testing.T, *pgtest.DB) (*testkit.Log, monitored){
		"Console": startMonitoredConsole,
		"Relay": func(t *testing.T, db *pgtest.DB) (*testkit.Log, monitored) {
			p, m := startMonitoredRelay(t, db, newReceiver(t, signingSecret, nil).URL)
			return p.stderr, m
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			u, err := url.Parse(db.URL)
			require.NoError(t, err)
			proxy := faultproxy.New(t, u.Host)
			u.Host = proxy.Addr()
			log, m := start(t, &pgtest.DB{Schema: db.Schema, URL: u.String()})
			m.await(t, "/readyz", http.StatusOK)
			if name == "Relay" { // an outage during its start checks would end it
				writeEach(t, db, 1, "a")
				m.await(t, "/metrics", http.StatusOK, "semel_relay_published_events_total{")
			}

			proxy.Refuse(true)
			proxy.Cut()

			require.Equal(t, "not ready\n", m.await(t, "/readyz", http.StatusServiceUnavailable))
			require.NotContains(t, m.await(t, "/metrics", http.StatusOK, `semel_backlog_up{table="outbox"} 0`), "semel_backlog_events")
			status, _ := m.get(t, "/healthz")
			require.Equal(t, http.StatusOK, status)
			testkit.Await(t, "the reason is logged", func() bool { return log.Has("process is not ready: readiness check failed") })

			proxy.Refuse(false)

			m.await(t, "/readyz", http.StatusOK)
			m.await(t, "/metrics", http.StatusOK, `semel_backlog_events{state="pending"} 0`)
		})
	}
}

// The endpoint holds an event, so the shutdown lasts until the test has seen it.
func TestMonitor_NotReadyDuringShutdown(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	held := make(chan struct{})
	answer := sync.OnceFunc(func() { close(held) })
	defer answer()
	e := newReceiver(t, signingSecret, func(http.ResponseWriter, *http.Request) bool { <-held; return true })
	p, m := startMonitoredRelay(t, db, e.URL)
	m.await(t, "/readyz", http.StatusOK)
	writeEach(t, db, 1, "a")
	testkit.Await(t, "the event arrives", func() bool { return len(e.requests("a")) > 0 })

	require.NoError(t, p.cmd.Process.Signal(syscall.SIGTERM))

	m.await(t, "/readyz", http.StatusServiceUnavailable)
	status, _ := m.get(t, "/healthz")
	require.Equal(t, http.StatusOK, status)
	answer()
	p.requireEnded(t)
}

func TestMonitor_RelayRoleReportsOnlyTheOutbox(t *testing.T) {
	t.Parallel()

	p, m := startMonitoredRelay(t, asRole(t, pgtest.New(t), "-relay"), newReceiver(t, signingSecret, nil).URL)

	body := m.await(t, "/metrics", http.StatusOK, `semel_backlog_up{table="outbox"} 1`, `semel_backlog_up{table="outbox_concerns"} 1`)

	require.NotContains(t, body, `table="dead_letters"`)
	require.False(t, p.stderr.Has("permission denied"), p.stderr)
}

// The command's pool has one connection, so a second one belongs to the scrapes.
func TestMonitor_ScrapesHaveTheirOwnConnection(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	u, err := url.Parse(db.URL)
	require.NoError(t, err)
	name, query := "monitor_"+rand.Text(), u.Query()
	query.Set("application_name", name)
	query.Set("pool_max_conns", "1")
	u.RawQuery = query.Encode()
	_, m := startMonitoredConsole(t, &pgtest.DB{Schema: db.Schema, URL: u.String()})

	testkit.Await(t, "two connections", func() bool {
		m.get(t, "/readyz")
		m.get(t, "/metrics")
		var n int
		require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT count(*) FROM pg_stat_activity WHERE application_name = $1`, name).Scan(&n))
		return n == 2
	})
}

func TestMonitor_FailedStart(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	taken, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, taken.Close()) })
	down := faultproxy.New(t, taken.Addr().String())
	down.Refuse(true)

	tests := []struct {
		name, address, want string
		code                int
	}{
		{name: "TakenPort", address: taken.Addr().String(), want: "choose another address with -metrics-listen", code: 1},
		{name: "NoPort", address: "9464", want: "not an address with a port", code: 2},
		{name: "URL", address: "http://ann:secret@127.0.0.1:9464", want: "not an address with a port", code: 2},
		{name: "DatabaseDown", address: "127.0.0.1:0", want: "connect to database", code: 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			for _, command := range [][]string{{"console", "-read-only", "-listen", "127.0.0.1:0"}, {"relay", "-kafka", down.Addr()}} {
				r := semel(t, "postgres://ann:secret@"+down.Addr()+"/shop", append(command, "-metrics-listen", tt.address)...)

				require.Equal(t, tt.code, r.code, r.stderr)
				require.Contains(t, r.stderr, tt.want)
				require.NotContains(t, r.stderr, "secret")
			}
		})
	}
}

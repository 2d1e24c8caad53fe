package alerts_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
)

const rulesFile = "../../telemetry/prometheus/alerts.yml"

var prometheusFlag = flag.Bool("prometheus", false, "run the tests, which need prometheus and promtool")

// tool finds a program where scripts/prometheus.sh puts it, or in PATH.
func tool(t *testing.T, name string) string {
	t.Helper()
	if !*prometheusFlag {
		t.Skip("it needs Prometheus: run '.ci/run test-alerts'")
	}
	path, err := exec.LookPath("../../.services/tools/" + name)
	if err != nil {
		path, err = exec.LookPath(name)
	}
	require.NoError(t, err, "run scripts/prometheus.sh")
	return path
}

func write(t *testing.T, name, content string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// start runs a program until the test ends. It returns the address in the log line that listening matches.
func start(t *testing.T, listening string, env []string, program string, args ...string) (address string) {
	t.Helper()
	log := &testkit.Log{}
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env, cmd.Stderr = env, log
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // the test's context has killed it
		if t.Failed() {
			t.Logf("%s %s:\n%s", filepath.Base(program), args[0], log)
		}
	})
	pattern := regexp.MustCompile(listening + `.*?(127\.0\.0\.1:\d+)["\s]`)
	testkit.Await(t, "a listening "+program, func() bool { return pattern.MatchString(log.String()) })
	return pattern.FindStringSubmatch(log.String())[1]
}

// prometheus is the address of a server.
type prometheus string

// startPrometheus scrapes one address for each job. It shortens the times of the rules on concerns,
// whose shipped values the tests with promtool cover.
func startPrometheus(t *testing.T, program string, jobs map[string]string) prometheus {
	t.Helper()
	shipped, err := os.ReadFile(rulesFile)
	require.NoError(t, err)
	rules := strings.NewReplacer("interval: 30s\n", "interval: 1s\n", "for: 1m\n", "for: 1s\n").Replace(string(shipped))
	config := fmt.Sprintf("global: {scrape_interval: 5s, evaluation_interval: 1s}\nrule_files: [%q]\nscrape_configs:\n", write(t, "alerts.yml", rules))
	for job, address := range jobs {
		config += fmt.Sprintf("  - {job_name: %s, static_configs: [{targets: [%q]}]}\n", job, address)
	}
	return prometheus(start(t, `msg="Listening on"`, []string{}, program,
		"--config.file="+write(t, "prometheus.yml", config), "--storage.tsdb.path="+t.TempDir(), "--web.listen-address=127.0.0.1:0"))
}

// values returns the sorted values of one label in the result of a query. A starting server has none.
func (p prometheus) values(t *testing.T, label, query string) []string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+string(p)+"/api/v1/query?query="+url.QueryEscape(query), nil)
	require.NoError(t, err)
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	defer func() { require.NoError(t, resp.Body.Close()) }()
	if resp.StatusCode == http.StatusServiceUnavailable {
		return nil
	}
	require.Equal(t, http.StatusOK, resp.StatusCode, query)
	var answer struct {
		Data struct {
			Result []struct{ Metric map[string]string }
		}
	}
	require.NoError(t, json.NewDecoder(resp.Body).Decode(&answer))
	var values []string
	for _, sample := range answer.Data.Result {
		values = append(values, sample.Metric[label])
	}
	slices.Sort(values)
	return slices.Compact(values)
}

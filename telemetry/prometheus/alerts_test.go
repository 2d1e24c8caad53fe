package prometheus_test

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// tool finds a program in PATH, or where scripts/prometheus.sh puts it.
func tool(t *testing.T, name string) string {
	t.Helper()
	for _, candidate := range []string{"../../.services/tools/" + name, name} {
		if path, err := exec.LookPath(candidate); err == nil {
			return path
		}
	}
	services.Missing(t, name+" is missing: run scripts/prometheus.sh")
	return ""
}

func TestAlerts_Promtool(t *testing.T) {
	t.Parallel()

	for _, args := range []string{"check rules --lint-fatal alerts.yml", "test rules testdata/alerts_test.yml"} {
		out, err := exec.CommandContext(t.Context(), tool(t, "promtool"), strings.Fields(args)...).CombinedOutput()
		require.NoError(t, err, "promtool %s:\n%s", args, out)
	}
}

func TestAlerts_AreComplete(t *testing.T) {
	t.Parallel()

	rules := strings.Split(read(t, "alerts.yml"), "- alert: ")[1:]
	doc, cases, runbook := read(t, "doc.go"), read(t, "testdata/alerts_test.yml"), read(t, "../../docs/operating/runbook.md")
	require.NotEmpty(t, rules)
	for _, rule := range rules {
		name, rule := strings.Fields(rule)[0], strings.Join(strings.Fields(rule), " ")
		require.Regexp(t, `summary: \w.* action: >- \w`, rule)
		if strings.Contains(rule, "semel_concerns") {
			require.Contains(t, rule, `action: >- Run "semel check", or open the console. Both say what to do.`, "%s has advice of its own", name)
		}
		section := regexp.MustCompile(`runbook_url: \S+/runbook.md#(\S+)`).FindStringSubmatch(rule)
		require.NotNil(t, section, "%s has no link", name)
		require.Contains(t, strings.ToLower(runbook), "\n## "+strings.ReplaceAll(section[1], "-", " ")+"\n", name)
		require.Contains(t, cases, `alertname="`+name+`"`, "no case makes the alert fire")
		require.Regexp(t, `- `+regexp.MustCompile(`semel_\w+`).FindString(rule)+`[{:]`, doc, "%s uses an unknown metric", name)
		for _, command := range regexp.MustCompile(`"(semel \w+( [a-z][\w-]+)?)`).FindAllStringSubmatch(rule, -1) {
			require.Contains(t, runbook, command[1], name)
		}
	}
}

package runpattern_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/runpattern"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestCheck(t *testing.T) {
	t.Parallel()

	const output = `=== RUN   TestCut
--- PASS: TestCut (0.10s)
    --- PASS: TestCut/per_key (0.10s)
    --- SKIP: TestCut/Long (0.00s)
--- FAIL: TestRelay_Outage (0.10s)
--- PASS: TestStore_Plans (0.10s)
--- SKIP: TestSoak (0.00s)
`
	tests := []struct {
		name      string
		pattern   string
		unmatched []string
	}{
		{name: "Empty", pattern: ""},
		{name: "Passed", pattern: "^TestCut$"},
		{name: "Failed", pattern: "Outage"},
		{name: "Absent", pattern: "TestModel", unmatched: []string{"TestModel"}},
		{name: "Skipped", pattern: "TestSoak", unmatched: []string{"TestSoak"}},
		{name: "Subtest", pattern: "^TestCut$/^per key$"},
		{name: "SubtestAbsent", pattern: "TestCut/Handled", unmatched: []string{"TestCut/Handled"}},
		{name: "SubtestSkipped", pattern: "TestCut/Long", unmatched: []string{"TestCut/Long"}},
		{name: "SubtestIsNoTest", pattern: "per_key", unmatched: []string{"per_key"}},
		{name: "Alternatives", pattern: "Gone|TestCut/per_key|Lost", unmatched: []string{"Gone", "Lost"}},
		{name: "Group", pattern: "^Test(Cut|Model)$", unmatched: []string{"^Test(Model)$"}},
		{name: "GroupInSubtest", pattern: "Cut/(per_key|all)", unmatched: []string{"Cut/(all)"}},
		{name: "NestedGroups", pattern: "^Test(Cut|Relay_(Outage|Gone))$", unmatched: []string{"^Test(Relay_(Gone))$"}},
		{name: "TwoGroups", pattern: "^Test(Relay|Store)_(Outage|Plans)$"},
		{name: "GroupWithFlags", pattern: "(?i:testcut|outage)"},
		{name: "CharacterClass", pattern: "TestC[u|/(]t|Gone", unmatched: []string{"Gone"}},
		{name: "Escape", pattern: `TestCut\|?\(?|Gone`, unmatched: []string{"Gone"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			err := runpattern.Check(tt.pattern, output)

			if tt.unmatched == nil {
				require.NoError(t, err)
				return
			}
			var want []string
			for _, alternative := range tt.unmatched {
				want = append(want, `-run "`+alternative+`": there is no such test, or it was skipped`)
			}
			require.EqualError(t, err, strings.Join(want, "\n"))
		})
	}
}

func TestCheck_InvalidPattern(t *testing.T) {
	t.Parallel()

	for _, pattern := range []string{"(", ")", ")(", "[", `\`, "(a|b"} {
		require.ErrorContains(t, runpattern.Check(pattern, ""), "read -run", pattern)
	}
}

// rareFailures has a test that fails only in its first run, and one that fails its package from outside.
const rareFailures = `package shop

import (
	"os"
	"testing"
)

var leaked bool

func TestMain(m *testing.M) {
	m.Run()
	if leaked {
		println("a goroutine has leaked")
		os.Exit(1)
	}
}

func TestLeak(*testing.T) { leaked = true }

func TestRare(t *testing.T) {
	if os.Mkdir("has-run", 0o700) == nil {
		t.Fatal("a rare race")
	}
}
`

// The Makefile starts every test run through scripts/gotest.sh.
func TestScript(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	script, err := filepath.Abs("../../../scripts/gotest.sh")
	require.NoError(t, err)
	module := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":       "module example.com/shop\n\ngo 1.26\n",
		"skip_test.go": "package shop\n\nimport \"testing\"\n\nfunc TestBank(t *testing.T) { t.Skip(`SKIPPED, PROVES NOTHING: no bank`) }\n",
		"rare_test.go": rareFailures,
		"shop_test.go": "package shop\n\nimport \"testing\"\n\nfunc TestOrder(*testing.T) {}\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(module, name), []byte(text), 0o600))
	}
	gotest := func(flags ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), script, append([]string{"."}, flags...)...)
		cmd.Dir = module
		cmd.Env = append(cmd.Environ(), "GOWORK=off", "SEMEL_TEST_EVENTS=")
		out, err := cmd.CombinedOutput()
		return string(out), err
	}

	out, err := gotest("-run", "Test[BO]")
	require.NoError(t, err, out)
	require.Contains(t, out, "\nSKIPPED 1, PROVES NOTHING: no bank\n")

	for test, want := range map[string]string{"TestRare": "a rare race", "TestLeak": "a goroutine has leaked"} {
		out, err = gotest("-run", test)
		require.Error(t, err, out)
		require.Contains(t, out, want)
	}

	for _, flags := range [][]string{{"-run", "TestOrder|TestRefund"}, {"-run=TestRefund"}} {
		out, err = gotest(flags...)
		require.Error(t, err, out)
		require.Contains(t, out, `-run "TestRefund": there is no such test`)
	}
}

package services_test

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/quicklist"
	"github.com/semel-go/semel/internal/testkit/services"
)

// "go test" once printed "ok" for a broken claim, because it skipped every test that needs a database.
func TestRun(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	c := newClone(t, "./shop TestPure TestDatabase Example")
	const noPostgres = "SEMEL_PG_BIN=/absent"
	tests := []struct {
		name, args, env        string
		wantPassed, wantOutput string
		wantFailed             bool
	}{
		{name: "Plain", args: "./shop", wantPassed: "TestPure TestDatabase Example", wantOutput: "NOT RUN: 3 tests"},
		{name: "PatternForAll", args: "./shop -run . -skip Database|Example", env: noPostgres, wantPassed: "TestPure"},
		{name: "AllOfAFile", args: "./shop -run ^(TestPure|TestUnlisted|TestKafka)$", wantPassed: "TestPure TestUnlisted", wantOutput: "SKIP: TestKafka"},
		{name: "GivenDatabase", args: "./shop -skip Killed", env: "DATABASE_URL=postgres://given", wantPassed: "TestPure TestDatabase TestUnlisted Example"},
		{name: "Suite", args: "./internal/suite/shop", wantOutput: "NOT RUN: 6 tests"},
		{name: "SuiteWithoutTestMain", args: "./internal/suite/fresh -skip Example", env: noPostgres, wantPassed: "TestPure", wantOutput: "make test-suites"},
		{name: "SuiteByName", args: "./internal/suite/shop -run TestDatabase", wantPassed: "TestDatabase"},
		{name: "NewPackage", args: "./fresh -skip Killed", wantPassed: "TestPure TestDatabase TestUnlisted Example"},
		{name: "NoPostgres", args: "./shop", env: noPostgres, wantPassed: "TestPure", wantOutput: "set DATABASE_URL", wantFailed: true},
		{name: "CI", args: "./shop", env: "CI=true", wantPassed: "TestPure", wantOutput: "DATABASE_URL is not set", wantFailed: true},
		{name: "Killed", args: "./shop -run TestKilled", wantOutput: "server 127.0.0.1:", wantFailed: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) { // one after another, so that they share compiled packages
			out, err := c.goTest(t, "-count=1 "+tt.args, tt.env)

			require.Equal(t, tt.wantFailed, err != nil, out)
			require.Equal(t, tt.wantPassed, strings.Join(captures(`--- PASS: (\w+)`, out), " "), out)
			require.Contains(t, out, tt.wantOutput)
			for _, address := range captures(`server (127\S+)`, out) {
				testkit.Await(t, "the end of the server", func() bool { return !answers(address) })
			}
		})
	}
}

// Go's test cache does not see what TestMain reads. It must not answer for another choice of tests.
func TestRun_Cache(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	c := newClone(t, "./shop TestPure")
	output := func(env string) string {
		out, _ := c.goTest(t, "./shop", env)
		return out
	}
	require.Contains(t, output(""), "PASS: TestPure")
	require.Contains(t, output(""), "(cached)")

	require.Contains(t, output("CI=true"), "FAIL: TestUnlisted")

	c.writeList(t, "./shop TestPure TestRenamed")
	require.Contains(t, output(""), "./shop has no such test")
}

// clone is a small repository with this package and copies of testdata/shop. Those named fresh have no TestMain.
type clone struct{ dir string }

func newClone(t *testing.T, list string) clone {
	t.Helper()
	services.SkipPlainSuite(t)
	c := clone{dir: t.TempDir()}
	for to, from := range map[string]string{
		"internal/testkit/services":   ".",
		"internal/testkit/quicklist":  "../quicklist",
		"internal/testkit/runpattern": "../runpattern",
		"inbox/inboxtest/embedded":    "../../../inbox/inboxtest/embedded",
		"internal/suite/shop":         "testdata/shop",
		"internal/suite/fresh":        "testdata/shop",
		"shop":                        "testdata/shop",
		"fresh":                       "testdata/shop",
	} {
		require.NoError(t, os.CopyFS(filepath.Join(c.dir, to), os.DirFS(from)))
	}
	require.NoError(t, os.Remove(filepath.Join(c.dir, "internal/suite/fresh/main_test.go")))
	require.NoError(t, os.Remove(filepath.Join(c.dir, "fresh/main_test.go")))
	require.NoError(t, os.WriteFile(filepath.Join(c.dir, "go.mod"), []byte("module github.com/semel-go/semel\ngo 1.26.0\n"), 0o600))
	c.writeList(t, list)
	return c
}

func (c clone) writeList(t *testing.T, list string) {
	t.Helper()
	file := filepath.Join(c.dir, quicklist.Path)
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
	require.NoError(t, os.WriteFile(file, []byte(list), 0o600))
	require.NoError(t, os.Chtimes(file, time.Time{}, time.Now().Add(-time.Hour))) // Go caches no result that depends on a new file
}

// goTest runs "go test" without the variables of the services. Spaces separate the words of args and env.
func (c clone) goTest(t *testing.T, args, env string) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", strings.Fields("test -v -vet=off "+args)...)
	cmd.Dir = c.dir
	unset := strings.Fields("DATABASE_URL= KAFKA_BROKERS= AMQP_URL= CI= SEMEL_SERVICES= SEMEL_TEST_ALL= GOWORK=off")
	cmd.Env = slices.Concat(cmd.Environ(), unset, strings.Fields(env))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func captures(pattern, text string) (found []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, match[1])
	}
	return found
}

func answers(address string) bool {
	conn, err := net.Dial("tcp", address)
	if err == nil {
		_ = conn.Close()
	}
	return err == nil
}

package services_test

import (
	"net"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// "go test" once printed "ok" for a broken claim, because it skipped every test that needs a database.
func TestRun(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const (
		noPostgres    = "SEMEL_PG_BIN=/absent"
		withoutServer = "-skip Database|Killed|Example"

		// The README tells users to set these variables, so a contributor may have them too.
		contributors = "DATABASE_URL=postgres://contributor KAFKA_BROKERS=contributor AMQP_URL=amqp://contributor"
	)
	tests := []struct {
		name, args, env        string
		wantPassed, wantOutput string
		wantFailed             bool
	}{
		{name: "Plain", wantPassed: "TestPure TestDatabase Example", wantOutput: "a slow test: set SEMEL_TESTS=slow"},
		{name: "Named", args: "-run ^(TestPure|TestSlow|TestLong)$", env: noPostgres, wantPassed: "TestPure"},
		{name: "GivenDatabase", env: "SEMEL_TEST_DATABASE_URL=postgres://given", wantPassed: "TestPure TestDatabase Example"},
		{name: "ContributorsServers", env: contributors, wantPassed: "TestPure TestDatabase Example", wantOutput: "server 127.0.0.1:"},
		{name: "SlowRun", args: withoutServer, env: "SEMEL_TESTS=slow", wantPassed: "TestPure TestSlow", wantOutput: "SEMEL_TESTS=long"},
		{name: "LongRun", args: withoutServer, env: "SEMEL_TESTS=long", wantPassed: "TestPure TestSlow TestLong"},
		{name: "Typo", args: "-run TestSlow", env: "SEMEL_TESTS=1", wantOutput: "use quick, slow or long", wantFailed: true},
		{name: "ManyCores", args: "-run TestPure -parallel 64", wantPassed: "TestPure", wantOutput: "parallel 4\n"},
		{name: "NoPostgres", env: noPostgres, wantPassed: "TestPure", wantOutput: "set SEMEL_TEST_DATABASE_URL", wantFailed: true},
		{name: "CI", env: "CI=true", wantPassed: "TestPure TestDatabase Example"},
		{name: "Required", env: "SEMEL_SERVICES=required", wantPassed: "TestPure", wantOutput: "SEMEL_TEST_DATABASE_URL is not set", wantFailed: true},
		{name: "Killed", args: "-run TestKilled", env: "SEMEL_TESTS=slow", wantOutput: "server 127.0.0.1:", wantFailed: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) { // one after another, so that they share compiled packages
			out, err := testShop(t, "-count=1 "+tt.args, tt.env)

			require.Equal(t, tt.wantFailed, err != nil, out)
			require.Equal(t, tt.wantPassed, strings.Join(captures(`--- PASS: (\w+)`, out), " "), out)
			require.Contains(t, out, tt.wantOutput)
			for _, address := range captures(`server (127\S+)`, out) {
				testkit.Await(t, "the end of the server", func() bool { return !answers(address) })
			}
		})
	}
}

// Go's test cache must not answer a full run with the result of a plain one.
func TestRun_Cache(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	output := func(env string) string {
		out, _ := testShop(t, "-skip Database|Killed|Example", env)
		return out
	}
	require.Contains(t, output(""), "PASS: TestPure")
	require.Contains(t, output(""), "(cached)")

	require.Contains(t, output("SEMEL_TESTS=slow"), "PASS: TestSlow")
}

// testShop runs the tests of testdata/shop without the variables of the services. Spaces
// separate the words of args and env.
func testShop(t *testing.T, args, env string) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", strings.Fields("test ./testdata/shop -v "+args)...)
	unset := strings.Fields("SEMEL_TEST_DATABASE_URL= SEMEL_TEST_KAFKA_BROKERS= SEMEL_TEST_AMQP_URL= CI= SEMEL_SERVICES= SEMEL_TESTS= GOWORK=off")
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

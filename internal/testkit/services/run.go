package services

import (
	"flag"
	"fmt"
	"os"
	"strconv"
)

// Parallel is the number of a package's tests that run at once on the embedded PostgreSQL.
// Each test has a pool, and that server has 300 connections.
const Parallel = 4

// Run is m.Run for a package with database tests. It first calls [OverrideUserVariables]. Unless
// [PostgresVariable] is set, it lowers -parallel to [Parallel]. At the end it stops the servers
// that the tests have started.
// Call it in TestMain, directly or through testkit.VerifyTestMain:
//
//	func TestMain(m *testing.M) { os.Exit(services.Run(m)) }
func Run(m interface{ Run() int }) int {
	defer StopServers()
	if err := OverrideUserVariables(); err != nil {
		fmt.Fprintln(os.Stderr, "set the variables of the servers:", err)
		return 1
	}
	if !IsGiven(PostgresVariable) {
		if err := limitParallel(); err != nil {
			fmt.Fprintln(os.Stderr, "limit the parallel tests:", err)
			return 1
		}
	}
	return m.Run()
}

func limitParallel() error {
	flag.Parse() // a later Parse would overwrite the flag
	parallel, err := strconv.Atoi(flag.Lookup("test.parallel").Value.String())
	if err != nil {
		return err
	}
	return flag.Set("test.parallel", strconv.Itoa(min(parallel, Parallel)))
}

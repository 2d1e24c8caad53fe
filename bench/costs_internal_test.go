package main

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

var update = flag.Bool("update", false, "rewrite "+costsFile)

const (
	costsFile = "costs.txt"

	// A path handles costRounds rounds of costMessages. The lowest count of each kind
	// is its cost, because warming up and background work only add to a round.
	costRounds   = 4
	costMessages = 500
)

// cost holds the counts for one message, in the order of costKinds.
type cost [len(costKinds)]float64

// costKinds are the columns of the table. A count may exceed the table by its room, which
// covers other versions of Go and PostgreSQL, and polls that depend on timing.
var costKinds = [...]struct {
	name       string
	digits     int
	share, add float64 // the room
}{
	{name: "trips", digits: 2, share: 0.05, add: 0.05},
	{name: "statements", digits: 2, share: 0.05, add: 0.1},
	{name: "allocations", share: 0.08, add: 1},
	{name: "wal_bytes", share: 0.1, add: 8},
}

// Rates move with the machine, and these counts do not. So they show a change that makes
// Semel slower. The test is not parallel, because it counts the allocations of the process.
func TestTrips_Costs(t *testing.T) {
	server := pgserver.New(t, "wal_level = replica\nfull_page_writes = off\nautovacuum = off")
	t.Setenv(databaseVariable, server.URL())
	table := readCosts(t)

	for _, path := range costPaths() {
		t.Run(path.name, func(t *testing.T) {
			measured := measureCost(t, path)
			t.Log(costLine(path.name, measured))
			if *update {
				table[path.name] = measured
			}
			require.Contains(t, table, path.name, "add the path with -update")
			require.Empty(t, measured.risesOver(table[path.name]),
				"if the rise is worth it, run this test with -update, and give the reason in the commit")
		})
	}
	if *update {
		writeCosts(t, table)
	}
}

// TestTrips_Costs holds each path to its row, but -update would accept any rise. A typed form may not
// get a further statement or round trip that way. Only the polls of a worker may differ.
func TestCosts_TypedFormsSendNoMore(t *testing.T) {
	t.Parallel()

	const trips, statements, polls = 0, 1, 0.1
	table := readCosts(t)

	for typed, untyped := range map[string]string{"typed_job": "timer", "typed_call": "call_with_breaker"} {
		require.Contains(t, table, typed)
		for _, kind := range []int{trips, statements} {
			require.LessOrEqual(t, table[typed][kind], table[untyped][kind]+polls, "%s of %s and %s", costKinds[kind].name, typed, untyped)
		}
	}
}

func TestCost_RisesOver(t *testing.T) {
	t.Parallel()

	table := cost{3, 4, 86, 428}

	require.Empty(t, cost{2, 4.1, 90, 450}.risesOver(table))
	require.Equal(t, []string{
		"trips rose from 3.00 to 4.00", "statements rose from 4.00 to 5.00", "allocations rose from 86 to 95", "wal_bytes rose from 428 to 490",
	}, cost{4, 5, 95, 490}.risesOver(table))
}

func (c cost) risesOver(table cost) (rises []string) {
	for i, kind := range costKinds {
		if c[i] > table[i]*(1+kind.share)+kind.add {
			rises = append(rises, fmt.Sprintf("%s rose from %.*f to %.*f", kind.name, kind.digits, table[i], kind.digits, c[i]))
		}
	}
	return rises
}

func measureCost(t *testing.T, path costPath) (lowest cost) {
	t.Helper()
	db, err := newDatabase(t.Context(), 2) // a relay needs four connections
	require.NoError(t, err)
	t.Cleanup(db.drop)
	config := db.pool.Config()
	wire := pgtest.Watch(config)
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	totals := func() cost {
		var wal float64
		require.NoError(t, db.pool.QueryRow(t.Context(), `SELECT (pg_current_wal_insert_lsn() - '0/0')::float8`).Scan(&wal))
		var memory runtime.MemStats
		runtime.ReadMemStats(&memory)
		return cost{float64(wire.Trips.Load()), float64(wire.Statements.Load()), float64(memory.Mallocs), wal}
	}

	prepare := path.open(t, db, &database{pool: pool, schema: db.schema})
	for round := range costRounds {
		counted := prepare(roundOfMessages(round))
		before := totals()
		counted()
		for i, after := range totals() {
			if each := (after - before[i]) / costMessages; round == 0 || each < lowest[i] {
				lowest[i] = each
			}
		}
	}
	return lowest
}

// roundOfMessages returns messages for the same accounts in each run, because the log of
// an update depends on the free space in its page.
func roundOfMessages(round int) []*handler.Message {
	msgs := newMessages(costMessages)
	for i, msg := range msgs {
		msg.Key = strconv.AppendInt(nil, int64(round*costMessages+i+1), 10)
	}
	return msgs
}

const costsHead = `# The costs of one message of 300 bytes, with one worker. Its handler updates one row, except in *_five.
# A rise fails CI. README.md has the method, and the command that rewrites this file.
#
# path                     trips  statements  allocations  wal_bytes
`

func costLine(name string, c cost) string {
	return fmt.Sprintf("%-24s %7.2f %11.2f %12.0f %10.0f", name, c[0], c[1], c[2], c[3])
}

func readCosts(t *testing.T) map[string]cost {
	t.Helper()
	text, err := os.ReadFile(costsFile)
	require.NoError(t, err)
	table := map[string]cost{}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		var name string
		var c cost
		_, err := fmt.Sscan(line, &name, &c[0], &c[1], &c[2], &c[3])
		require.NoError(t, err, line)
		table[name] = c
	}
	return table
}

func writeCosts(t *testing.T, table map[string]cost) {
	t.Helper()
	text := []byte(costsHead)
	for _, path := range costPaths() {
		text = fmt.Appendln(text, costLine(path.name, table[path.name]))
	}
	require.NoError(t, os.WriteFile(costsFile, text, 0o644))
}

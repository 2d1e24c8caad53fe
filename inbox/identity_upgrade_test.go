package inbox_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/release"
	"github.com/semel-go/semel/internal/testkit/services"
)

const (
	folderOfSchema18 = "../internal/testkit/release/testdata/ids/"
	rowsOfSchema18   = folderOfSchema18 + "rows.json"
)

// openSchema18 returns a database with the rows that [recordSchema18] has saved.
func openSchema18(t *testing.T) *testBundle {
	t.Helper()
	b := setup(t)
	text, err := os.ReadFile(rowsOfSchema18)
	require.NoError(t, err)
	// Deadlines must have passed, also on a machine whose clock is behind that of the recording.
	text = regexp.MustCompile(`"\d{4}-\d\d-\d\dT`).ReplaceAll(text, []byte(`"2020-01-01T`))
	var tables map[string][]map[string]json.RawMessage
	require.NoError(t, json.Unmarshal(text, &tables))
	for table, rows := range tables {
		for _, row := range rows {
			columns := strings.Join(slices.Collect(maps.Keys(row)), ", ")
			values, err := json.Marshal(row)
			require.NoError(t, err)
			b.Exec(t, fmt.Sprintf(`INSERT INTO %s (%s) SELECT %[2]s FROM json_populate_record(NULL::%[1]s, $1)`, table, columns), string(values))
		}
	}
	return b
}

// Release schema18 has handled, stored and dead-lettered events by their positions.
// None of their redeliveries takes effect, and the waiting ones finish once.
func TestSchema18_DashedEvents(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := openSchema18(t)
	in := b.Inbox(t, effect, inbox.Config{MaxBatch: 10, Retention: -1})
	invoices := map[string]int{}
	calling := b.Inbox(t, effect, inbox.Config{Prepare: b.invoicing(t, invoices), Retention: -1})

	for offset, id := range []string{"process", "store", "fail"} {
		requireProcessedAs(t, calling, eventAt(offset, "ce-", id), handler.Duplicate)
		for name, accept := range inboxkit.WaysToAccept() {
			require.Equal(t, handler.Duplicate, accept(t, b.Bundle, in, eventAt(offset, "ce-", id)), name)
		}
	}
	b.emptyInbox(t, in)
	requireReplayedAs(t, in, b.Letters(t)[0], handler.Processed)
	requireProcessedAs(t, in, eventAt(99, "ce-", "fail"), handler.Duplicate)

	require.Empty(t, invoices)
	require.Equal(t, []int{0, 1, 1}, []int{b.Effects(t, "/shop process"), b.Effects(t, "/shop store"), b.Effects(t, "/shop fail")})
}

// Release schema18 died after calls under the key "R-", for a record without an id and for one
// with "ce-" headers. Both calls keep that key, so the provider gets no further invoice.
func TestSchema18_CallsKeepTheirKeys(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, accept := range inboxkit.WaysToAccept() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := openSchema18(t)
			in := b.Inbox(t, effect, inbox.Config{Workers: 1, Prepare: b.invoicing(t, map[string]int{"R-": 2}), Retention: -1})

			accept(t, b.Bundle, in, eventAt(3, "ce-", "call"))
			accept(t, b.Bundle, in, recordAt(4))
			b.emptyInbox(t, in)

			require.Equal(t, 2, b.Count(t, `SELECT count(*) FROM calls WHERE idempotency_key = 'R-' AND state = 2 AND attempts = 1`))
			require.Equal(t, handler.Duplicate, accept(t, b.Bundle, in, eventAt(3, "ce-", "call")))
			require.Equal(t, []int{1, 1}, []int{b.Effects(t, "/shop call"), b.Effects(t, "")})
		})
	}
}

// A record of release schema18 does not say which line of the order was handled.
// No line runs again, and none is dropped.
func TestSchema18_RepeatedIDs(t *testing.T) {
	t.Parallel()

	b := openSchema18(t)
	in := b.Inbox(t, effect, inbox.Config{Retention: -1})

	requireProcessedAs(t, in, eventAt(5, "ce_", "order-1", "line-1"), handler.Dead)
	requireProcessedAs(t, in, eventAt(6, "ce_", "order-1", "line-2"), handler.Dead)

	require.Zero(t, b.Effects(t, "/shop order-1"))
}

// Processes of release schema18 and of this tree get each other's redeliveries.
// If the file with the rows of release schema18 is missing, the test records it.
func TestUpgrade_Redeliveries(t *testing.T) {
	t.Parallel()

	old := buildSchema18(t)
	if _, err := os.Stat(rowsOfSchema18); err != nil {
		recordSchema18(t, old)
	}
	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{})

	require.Equal(t, "processed", old(b, "process", eventAt(1, "ce-", "a")))
	requireProcessedAs(t, in, eventAt(1, "ce-", "a"), handler.Duplicate)
	requireProcessedAs(t, in, eventAt(2, "ce-", "b"), handler.Processed)
	require.Equal(t, "duplicate", old(b, "call", eventAt(2, "ce-", "b")))
	require.Equal(t, handler.Stored, inboxkit.WaysToAccept()["Store"](t, b.Bundle, in, eventAt(3, "ce-", "c")))
	require.Equal(t, "duplicate", old(b, "store", eventAt(3, "ce-", "c")))
	b.interruptAfterCall(t, eventAt(4, "ce-", "d"), map[string]int{})
	require.Equal(t, "dead", old(b, "call", eventAt(4, "ce-", "d")))
	changed := eventAt(8, "ce-", "b")
	changed.Payload = []byte(`{"order":2}`)
	requireProcessedAs(t, in, changed, handler.Mismatch)
	require.Equal(t, "duplicate", old(b, "process", changed))

	require.Equal(t, "processed", old(b, "process", eventAt(5, "ce_", "order-1", "line-1")))
	requireProcessedAs(t, in, eventAt(5, "ce_", "order-1", "line-1"), handler.Dead)
	requireProcessedAs(t, in, eventAt(6, "ce_", "order-2", "line-1"), handler.Processed)
	require.Equal(t, "duplicate", old(b, "process", eventAt(6, "ce_", "order-2", "line-1")))
	requireProcessedAs(t, in, eventAt(7, "ce_", "order-2", "line-2"), handler.Dead)
	require.Equal(t, "duplicate", old(b, "process", eventAt(7, "ce_", "order-2", "line-2")))
}

// oldProcess passes a record to a process of release schema18, and returns its output.
type oldProcess func(b *testBundle, action string, msg *handler.Message) string

func buildSchema18(t *testing.T) oldProcess {
	t.Helper()
	binary := release.Schema18.Build(t, folderOfSchema18+"main.go")

	return func(b *testBundle, action string, msg *handler.Message) string {
		record, err := json.Marshal(handler.Message{Headers: msg.Headers, Payload: msg.Payload, Origin: msg.Origin})
		require.NoError(t, err)
		process := exec.CommandContext(t.Context(), binary, b.Pool.Config().ConnString(), b.Schema, action, string(record))
		process.Stderr = t.Output()
		out, err := process.Output()
		require.NoError(t, err)
		return string(out)
	}
}

// recordSchema18 saves rows of that release, without the numbers that sequences give them.
func recordSchema18(t *testing.T, old oldProcess) {
	t.Helper()
	b := setup(t)
	for offset, action := range []string{"process", "store", "fail", "call"} {
		old(b, action, eventAt(offset, "ce-", action))
	}
	old(b, "call", recordAt(4))
	old(b, "process", eventAt(5, "ce_", "order-1", "line-1"))

	tables := map[string]json.RawMessage{}
	for _, table := range []string{"processed_messages", "inbox_messages", "dead_letters", "calls"} {
		var rows []byte
		require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT jsonb_agg(jsonb_strip_nulls(to_jsonb(r)) - 'id' - 'seq') FROM `+table+` AS r`).Scan(&rows))
		tables[table] = rows
	}
	text, err := json.MarshalIndent(tables, "", " ")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(rowsOfSchema18, append(text, '\n'), 0o600))
}

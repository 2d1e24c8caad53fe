package main_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// eventID is the id of the n-th event of a test.
func eventID(n int) string { return fmt.Sprintf("0193c000-0000-7000-8000-%012d", n) }

// events inserts one event for each state and output format. Most timestamps
// are fixed.
func events(t *testing.T, db *pgtest.DB) {
	t.Helper()
	binary := make([]byte, 40)
	for i := range binary {
		binary[i] = byte(i)
	}
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	written := []outbox.Event{
		{AggregateType: "order", AggregateID: "1", Type: "OrderPlaced", Payload: []byte("{\"name\": \"José\"}\n")},
		{
			AggregateType: "order", AggregateID: "2", Type: "OrderPaid", Version: 7, Payload: binary, ContentType: "application/cbor", OccurredAt: at,
			CorrelationID: "c-1", CausationID: "c-0", Source: "shop",
			Headers: handler.Headers{{Name: "retry", Value: []byte("1"), Tag: 'I'}, {Name: "none"}, {Name: "\x1b]0;title\a", Value: []byte("\x9b2J")}},
		},
		{AggregateType: "order", AggregateID: "3", Type: "OrderPaid", Payload: []byte{}},
		{AggregateType: "order", AggregateID: "4", Type: "OrderPaid"},
		{AggregateType: "invoice", AggregateID: "5", Type: "InvoiceSent"},
		{AggregateType: "bad\x1b[31m", AggregateID: "right\u202eleft", Type: "C1 \u009b"},
	}
	for i := range written {
		written[i].ID = eventID(i + 1)
	}
	require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
		return outbox.NewWriter(db.Schema).Write(t.Context(), tx, written...)
	}))
	for _, sql := range []string{
		`UPDATE outbox SET created_at = '2026-03-01T12:00:00Z'`,
		`UPDATE outbox SET created_at = clock_timestamp() - interval '40 days 1 hour' WHERE aggregateid IN ('1', '2')`,
		`UPDATE outbox SET next_attempt_at = '2026-03-01T13:00:00Z', first_failed_at = '2026-03-01T12:30:00Z', attempts = 2, lease_attempts = 2, last_error = 'broker: no' WHERE aggregateid = '2'`,
		`UPDATE outbox SET quarantined_at = '2026-03-01T14:00:00Z', first_failed_at = '2026-03-01T12:30:00Z', attempts = 3, last_error = E'two\nlines \x1b[2J' WHERE aggregateid = '3'`,
		`UPDATE outbox SET published_at = '2026-03-01T12:00:01Z' WHERE aggregateid = '4'`,
		`UPDATE outbox SET discarded_at = '2026-03-01T15:00:00Z', quarantined_at = '2026-03-01T14:00:00Z' WHERE aggregateid = '5'`,
		`UPDATE outbox SET discarded_at = '2026-03-01T15:00:00Z' WHERE id::text LIKE '%6'`,
		`INSERT INTO relays (id, name, alive_until, started_at) VALUES
			('0193c000-0000-7000-8000-000000000101', 'shop-1/4711', 'infinity', '2026-03-01T12:00:00Z'),
			('0193c000-0000-7000-8000-000000000102', 'shop-2/4711', 'infinity', '2026-03-01T12:05:00Z'),
			('0193c000-0000-7000-8000-000000000103', 'dead/1', '2026-03-01T12:05:00Z', '2026-03-01T12:00:00Z')`,
		`UPDATE relay_leases SET owner = '0193c000-0000-7000-8000-000000000101', expires_at = 'infinity' WHERE lo < 128`,
		`UPDATE relay_leases SET owner = '0193c000-0000-7000-8000-000000000102', expires_at = 'infinity' WHERE lo >= 136`,
		`ANALYZE outbox`,
	} {
		_, err := db.Pool.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
}

// varying matches the output that differs between runs.
var varying = []struct {
	what *regexp.Regexp
	by   string
}{
	{regexp.MustCompile(`\d+ kB on disk`), "SIZE on disk"},
	{regexp.MustCompile(`"bytes": \d+`), `"bytes": SIZE`},
	{regexp.MustCompile(`"oldest_seconds": \d+\.?\d*`), `"oldest_seconds": AGE`},
}

// timestamp matches a time in text or JSON output.
var timestamp = regexp.MustCompile(`20\d\d-\d\d-\d\d[ T]\d\d:\d\d:\d\d(\.\d+)?Z`)

func normalize(text string) string {
	for _, v := range varying {
		text = v.what.ReplaceAllString(text, v.by)
	}
	return timestamp.ReplaceAllStringFunc(text, func(at string) string {
		if strings.HasPrefix(at, "2026-03-01") {
			return at
		}
		return "YYYY-MM-DD HH:MM:SSZ"
	})
}

func TestOutbox(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	require.Equal(t, "no events\n", mustRun(t, db, "outbox", "list"))
	require.Equal(t, "[]\n", mustRun(t, db, "outbox", "list", "-json"))
	requireGolden(t, "outbox_status_empty.txt", normalize(mustRun(t, db, "outbox", "status")))
	events(t, db)

	tests := []struct {
		golden string
		args   []string
	}{
		{golden: "outbox_status.txt", args: []string{"status"}},
		{golden: "outbox_status.json", args: []string{"status", "-json"}},
		{golden: "outbox_list.txt", args: []string{"list"}},
		{golden: "outbox_list_page.txt", args: []string{"list", "-limit", "2"}},
		{golden: "outbox_list_quarantined.txt", args: []string{"list", "-quarantined"}},
		{golden: "outbox_list_older.txt", args: []string{"list", "-older", "39d", "-type", "order", "-state", "pending"}},
		{golden: "outbox_list_aggregate.txt", args: []string{"list", "-type", "order", "-id", "4"}},
		{golden: "outbox_list.json", args: []string{"list", "-json", "-state", "waiting"}},
		{golden: "outbox_show_text.txt", args: []string{"show", eventID(1)}},
		{golden: "outbox_show_binary.txt", args: []string{"show", eventID(2)}},
		{golden: "outbox_show_binary.json", args: []string{"show", eventID(2), "-json"}},
		{golden: "outbox_show_quarantined.txt", args: []string{"show", eventID(3)}},
		{golden: "outbox_show_published.txt", args: []string{"show", eventID(4)}},
		{golden: "outbox_show_control.txt", args: []string{"show", eventID(6)}},
	}
	for _, tt := range tests {
		t.Run(tt.golden, func(t *testing.T) {
			got := mustRun(t, db, append([]string{"outbox"}, tt.args...)...)

			requireGolden(t, tt.golden, normalize(got))
			for _, r := range got {
				require.False(t, r != '\n' && r < ' ' || r >= 0x7f && r < 0xa0 || r == '\u202e', "%U reaches the terminal", r)
			}
		})
	}

	t.Run("JSONIsJSON", func(t *testing.T) {
		var event map[string]any
		require.NoError(t, json.Unmarshal([]byte(mustRun(t, db, "outbox", "show", eventID(6), "-json")), &event))
		require.Equal(t, []any{"right\u202eleft", "C1 \u009b", nil}, []any{event["aggregate_id"], event["type"], event["payload"]})
	})

	t.Run("UnknownEvent", func(t *testing.T) {
		r := semel(t, db.URL, "outbox", "show", eventID(99), "-schema", db.Schema)
		require.Equal(t, 1, r.code)
		require.Equal(t, "semel: load event "+eventID(99)+": no such event\n", r.stderr)
	})
}

// state returns the state of the n-th event.
func state(t *testing.T, db *pgtest.DB, n int) string {
	t.Helper()
	r, err := outboxstore.New(db.Schema).Load(t.Context(), db.Pool, eventID(n))
	require.NoError(t, err)
	return string(r.State)
}

func TestOutbox_StatusIgnoresTheEstimate(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	events(t, db)
	writeEach(t, db, 3, "after-analyze")

	require.Contains(t, mustRun(t, db, "outbox", "status"), "\n9 events in total")
}

func TestOutboxList_LongErrorKeepsItsCause(t *testing.T) {
	t.Parallel()

	const cause = "NOT_FOUND - no exchange 'order' in vhost '/'"
	db := pgtest.New(t)
	events(t, db)
	_, err := db.Pool.Exec(t.Context(), `UPDATE outbox SET last_error = $1 WHERE aggregateid = '2'`, "publish message "+eventID(2)+": "+cause)
	require.NoError(t, err)

	require.Contains(t, mustRun(t, db, "outbox", "list"), cause+"\n")
}

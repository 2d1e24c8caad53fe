package main_test

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/commitlog"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/internal/testkit/slottest"
)

func TestPublishedBy(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := slottest.New(t)
	db.Publish(t)
	db.Exec(t, `SELECT semel.outbox_write('order', 'old', 'OrderPaid', '{}')`)
	db.CreateSlot(t)
	check := []string{"check", "-max-pending-age", "1us", "-published-by", db.Name}
	purge := []string{"outbox", "purge", "-older", "1us", "-published-by", db.Name}
	r := semel(t, db.URL, check...)
	require.Equal(t, 1, r.code)
	require.Contains(t, r.stderr, "pg_stat_reset_replication_slot('"+db.Name+"')")
	db.SetStart(t)
	db.Exec(t, `SELECT semel.outbox_write('order', '1', 'OrderPaid', '{}')`)

	require.Regexp(t, `SLOT +STATE +LAG +LAG TIME +WAL HELD +UNTIL LIMIT\n`+db.Name+` +inactive +\d+ .B +\S+s +\d+ .B`, mustRun(t, db.DB, "outbox", "status"))
	var status struct{ Slots []map[string]any }
	require.NoError(t, json.Unmarshal([]byte(mustRun(t, db.DB, "outbox", "status", "-json")), &status))
	require.Len(t, status.Slots, 1)
	require.Equal(t, "inactive", status.Slots[0]["state"])
	for _, name := range []string{"lag_bytes", "lag_seconds", "held_bytes"} {
		require.Positive(t, status.Slots[0][name], name)
	}
	require.Contains(t, semel(t, db.URL, "doctor").stdout, "slot "+db.Name+": it is inactive")

	r = semel(t, db.URL, append(check, "-slot-wait", "1ms")...)
	require.Equal(t, 2, r.code, r.stderr)
	require.Contains(t, r.stderr, "has not confirmed")
	require.Equal(t, 1, semel(t, db.URL, append(purge, "-slot-wait", "1ms", "-yes")...).code)

	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		var err error
		for ; err == nil && ctx.Err() == nil; <-time.After(200 * time.Millisecond) {
			err = db.Confirm(t.Context())
		}
		done <- err
	}()
	defer func() {
		stop()
		require.NoError(t, <-done)
	}()
	require.Contains(t, semel(t, db.URL, purge...).stdout, "ould wait for slot")
	r = semel(t, db.URL, append(purge, "-yes", "-json")...)
	require.Zero(t, r.code, r.stderr)
	require.JSONEq(t, `{"marked": 1, "deleted": 1}`, r.stdout)
	require.Contains(t, r.stderr, "not marked: 1 event from before")
	require.Equal(t, 2, semel(t, db.URL, check...).code, "the older event is pending")
	require.Contains(t, mustRun(t, db.DB, append(check, "-trust-slot")...), "ok   pending age 0s")
}

// A slot loses its publication, or belongs to another tool. The doctor warns of
// the first, and the status claims of neither that Debezium has published events.
func TestSlots_WithoutTheOutbox(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := slottest.New(t)
	db.Exec(t, `CREATE PUBLICATION `+commitlog.Publication(db.Schema)+` FOR TABLE semel.outbox WITH (publish = 'insert')`)
	db.Exec(t, `CREATE PUBLICATION warehouse FOR ALL TABLES`)
	db.CreateSlot(t)
	warning := "slot " + db.Name + ": its publication is missing"
	doctor := func() string { return semel(t, db.URL, "doctor").stdout }
	status := func() string { return mustRun(t, db.DB, "outbox", "status") }
	require.Contains(t, status(), "nothing is being published, unless Debezium is reading a slot below")

	db.Exec(t, `DROP PUBLICATION warehouse`)
	require.Contains(t, doctor(), warning)
	db.Connect(t)
	require.Contains(t, doctor(), warning, "from PostgreSQL 18 on, a reader outlives its publication")

	db.Exec(t, `CREATE PUBLICATION warehouse FOR TABLE semel.calls`)
	require.NotContains(t, doctor(), "slot "+db.Name, "another tool reads another table")
	require.Contains(t, status(), "no relay is running: nothing is being published\n")

	db.SetStart(t)
	require.Contains(t, doctor(), warning, "the slot was set up for the outbox")
}

func TestPublishedBy_Usage(t *testing.T) {
	t.Parallel()

	for want, flags := range map[string][]string{
		"-trust-slot needs -published-by":    {"-trust-slot"},
		"-since-connect needs -published-by": {"-since-connect"},
		"the slot name is empty":             {"-published-by", ""},
		"-slot-wait must be more than 0":     {"-published-by", "a", "-slot-wait", "0"},
	} {
		r := semel(t, "", append([]string{"outbox", "purge", "-older", "1d"}, flags...)...)
		require.Equal(t, 2, r.code)
		require.Contains(t, r.stderr, want)
	}
}

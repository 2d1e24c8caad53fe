package clusters_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgserver"
)

// In the situations of this file, a disk of the consumer's database is full for a while.
// That is an outage, so it must use no attempts.

// fullFor is long enough for all quick attempts of a message.
const fullFor = 6 * time.Second

// onDisk runs a situation. Before the start, place puts a part of the consumer's server on the disk.
func onDisk(t *testing.T, place func(*pgserver.Disk, *pgserver.Server)) (*harness, *pgserver.Disk) {
	t.Helper()
	situation(t)
	disk := pgserver.MountDisk(t)
	h := start(t, setup{failing: consumersDatabase, asynchronous: true, beforeStart: func(d *database) {
		d.pair.Standby.Stop() // the situation needs none
		place(disk, d.primary())
	}})
	return h, disk
}

func (h *harness) awaitFullDisk() {
	h.t.Helper()
	h.await("the disk to refuse a write", func() bool { return strings.Contains(h.pair.Primary.Log(), "No space left on device") })
	time.Sleep(fullFor)
}

func (h *harness) finishWithoutAttempts(freed time.Time) {
	h.t.Helper()
	h.awaitResume(freed)
	h.finish()
	require.Zero(h.t, h.attemptsUsed(), "PROMISE BROKEN: the full disk used attempts")
}

func fillTables(t *testing.T, move string) {
	t.Helper()
	h, disk := onDisk(t, func(disk *pgserver.Disk, server *pgserver.Server) {
		disk.CreateTablespace(t, server)
		server.Exec(t, move)
	})

	disk.Fill(t)
	h.awaitFullDisk()
	disk.Free(t)

	h.finishWithoutAttempts(time.Now())
}

func TestDiskFull_SemelsTables(t *testing.T) {
	fillTables(t, `
		DO $$
		DECLARE name regclass;
		BEGIN
			FOR name IN SELECT oid FROM pg_class WHERE relnamespace = 'semel'::regnamespace AND relkind IN ('r', 'i') LOOP
				EXECUTE format('ALTER TABLE %s SET TABLESPACE disk', name);
			END LOOP;
		END $$`)
}

// Only the handler's table cannot grow, so the consumer's probe succeeds. The
// handler's error must still use no attempt.
func TestDiskFull_HandlersTable(t *testing.T) {
	fillTables(t, `ALTER TABLE public.effects SET TABLESPACE disk`)
}

// The server stops when it cannot write its log. An operator frees the disk and starts it.
func TestDiskFull_Log(t *testing.T) {
	h, disk := onDisk(t, func(disk *pgserver.Disk, server *pgserver.Server) {
		server.Stop()
		disk.TakeLog(t, server)
		require.NoError(t, server.Start(t.Context()))
	})
	server := h.pair.Primary

	disk.Fill(t)
	superuser := connect(t, server.URL())
	_, _ = superuser.Exec(t.Context(), `SELECT pg_switch_wal()`) // needs a new file, so it may already end the server
	superuser.Close()
	h.awaitFullDisk()
	require.Contains(t, server.Log(), "PANIC", "the situation did not happen")
	server.Crash()
	disk.Free(t)
	require.NoError(t, server.Start(t.Context()))

	h.finishWithoutAttempts(time.Now())
}

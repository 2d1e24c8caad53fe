package lease_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/outbox/internal/lease"
)

var (
	first  = lease.Grant{Lease: 0, Epoch: 5}
	second = lease.Grant{Lease: 4, Epoch: 7}
)

func grants(all ...lease.Grant) *lease.Grants {
	var g lease.Grants
	for _, grant := range all {
		g.Add(grant)
	}
	return &g
}

// loadedTable returns a table with both leases, which are readable for a minute.
func loadedTable(now time.Time) *lease.Table {
	var table lease.Table
	table.Add(grants(first, second), now.Add(time.Minute))
	table.MarkLoaded(table.Held())
	return &table
}

func TestTable_ReadableOnlyWhileLoaded(t *testing.T) {
	t.Parallel()

	now := time.Now()
	table := loadedTable(now)
	require.Equal(t, lease.SetOf(0, 4), table.Readable(now).Leases())

	table.Unload(4)
	require.Equal(t, lease.SetOf(0), table.Readable(now).Leases())
	require.Equal(t, lease.SetOf(4), table.Unloaded().Leases())
	require.True(t, table.MaySend(second, now), "events in memory go on")

	table.Add(grants(lease.Grant{Lease: 0, Epoch: 6}), now.Add(time.Minute))
	require.Zero(t, table.Readable(now).Leases(), "a new grant must be loaded again")
	require.False(t, table.MaySend(first, now))
}

func TestTable_Renew(t *testing.T) {
	t.Parallel()

	now := time.Now()
	table, later := loadedTable(now), now.Add(time.Hour)
	require.False(t, table.MaySend(first, later))
	require.False(t, table.MayRead(first.Lease, later))

	lost := table.Renew(grants(first, lease.Grant{Lease: 4, Epoch: 8}), later.Add(time.Minute))

	require.Equal(t, lease.SetOf(4), lost, "another epoch is another ownership")
	require.True(t, table.MaySend(first, later))
	require.False(t, table.MaySend(second, later))
	require.Equal(t, lease.SetOf(0, 4), table.Renew(grants(), later))
}

func TestTable_LeavingIsFinal(t *testing.T) {
	t.Parallel()

	now := time.Now()
	table := loadedTable(now)

	require.Equal(t, []int64{7}, table.LeaveOutside(lease.SetOf(0)).Epochs())
	require.Equal(t, lease.SetOf(4), table.LeaveOutside(lease.SetOf(0, 4)).Leases())

	require.True(t, table.MaySend(second, now), "events in memory finish")
	require.False(t, table.MayAdmit(second, now))
	require.Equal(t, lease.SetOf(0), table.Readable(now).Leases())

	table.Drop(lease.SetOf(4))
	table.Add(grants(second), now.Add(time.Minute))
	require.True(t, table.MayAdmit(second, now))
}

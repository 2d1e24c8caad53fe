package doctor_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/operator/outboxstore"
)

func TestSlot(t *testing.T) {
	t.Parallel()

	const GB = 1 << 30
	type slot = outboxstore.SlotStatus
	tests := []struct {
		name  string
		slot  slot
		level doctor.Level
		want  string
	}{
		{
			"Healthy",
			slot{Active: true, WALStatus: "reserved", LagBytes: 2048, Lag: 90 * time.Second, HeldBytes: 16 << 20, SafeBytes: 20 * GB},
			doctor.OK, "it is active, is lagging by 2 kB and 1m30s, and holds 16 MB of WAL; 20 GB remain",
		},
		{"TemporaryNeedsNoLimit", slot{Active: true, Temporary: true, WALStatus: "reserved", Lag: -1, SafeBytes: -1}, doctor.OK, "is lagging by 0 kB, and"},
		{"NoLimit", slot{Active: true, WALStatus: "reserved", SafeBytes: -1}, doctor.Warning, "set max_slot_wal_keep_size below"},
		{"Inactive", slot{WALStatus: "reserved", SafeBytes: GB}, doctor.Warning, "pg_drop_replication_slot('orders')"},
		{"InactiveWithoutLimit", slot{WALStatus: "reserved", SafeBytes: -1}, doctor.Warning, "and check that its reader is running"},
		{"HalfOfTheLimit", slot{Active: true, WALStatus: "reserved", HeldBytes: GB + 1, SafeBytes: GB}, doctor.Warning, "the slot is lost"},
		{"Extended", slot{Active: true, WALStatus: "extended", HeldBytes: 2 * GB, SafeBytes: 20 * GB}, doctor.Warning, "check the free disk space"},
		{"ExtendedWithoutLimit", slot{Active: true, Temporary: true, WALStatus: "extended", SafeBytes: -1}, doctor.Problem, "its disk is full"},
		{"Unreserved", slot{Active: true, WALStatus: "unreserved"}, doctor.Problem, "raise max_slot_wal_keep_size"},
		{"Lost", slot{WALStatus: "lost"}, doctor.Problem, "publish the pending events"},
		{"LostTemporary", slot{Temporary: true, WALStatus: "lost"}, doctor.Warning, "needs a new slot"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			tt.slot.Name = "orders"

			f := doctor.Slot(tt.slot)

			require.Equal(t, tt.level, f.Level)
			require.Contains(t, f.Found+f.Why+f.Do, tt.want)
		})
	}
}

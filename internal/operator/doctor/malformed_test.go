package doctor_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// Unreadable settings are reported for their consumer. The other consumers are
// still checked.
func TestSettings_Malformed(t *testing.T) {
	t.Parallel()

	errText := errors.New("read the settings of consumer \"billing\": no number")
	consumers := doctor.Consumers([]dedupstore.ConsumerSettings{
		{Consumer: "billing", NotedAt: time.Now(), Err: errText},
		{Consumer: "mails", Settings: dedupstore.Settings{Workers: 8}}, // recorded with an infinite timestamp
		{Consumer: "shipping", NotedAt: time.Now(), Settings: shipping().Settings},
	}, "", 0)

	findings := doctor.Settings(consumers)

	require.Len(t, findings, 1)
	require.Equal(t, "billing", findings[0].Consumer)
	require.Equal(t, doctor.NotChecked, findings[0].Level)
	require.Equal(t, errText.Error(), findings[0].Found)
	require.True(t, findings[0].Failed)
	require.Len(t, doctor.Retries(consumers), 1)
}

// A stalled batch is reported even if its timestamp is out of range.
func TestArchive_OutOfRangeTime(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for at, want := range map[string]string{
		"-infinity":        `for \d{4,5}d`,
		"0044-03-15 BC":    `for \d{4,5}d`,
		"4713-01-01 BC":    `for \d{4,5}d`,
		"infinity":         "since a manually set time in the future",
		"20000-01-01":      "since a manually set time in the future",
		"2020-01-01 00:00": `for \d{4}d`,
	} {
		t.Run(at, func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			_, err := db.Pool.Exec(t.Context(), `INSERT INTO archive_batches (id, archived_at, retain_until, first_seq, last_seq, events, object, sha256, event_ids)
				VALUES (gen_random_uuid(), $1::text::timestamptz, now(), 1, 9, 9, 'a/b.jsonl.gz', '', '{}')`, at)
			require.NoError(t, err)
			_, conn := role(t, db, "", schema.Operator)

			findings := doctor.Archive(t.Context(), conn, db.Schema)

			require.Len(t, findings, 1)
			require.Equal(t, doctor.Warning, findings[0].Level)
			require.Regexp(t, "archiving of 9 events has been stalled "+want, findings[0].Found)
		})
	}
}

// A purge never deletes records with out-of-range timestamps, so they do not
// indicate an overdue purge.
func TestPurges_OutOfRangeTime(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	require.NoError(t, dedup.NewStore(db.Schema).Register(t.Context(), db.Pool, "shipping"))
	_, err := db.Pool.Exec(t.Context(), `INSERT INTO processed_messages (consumer_id, message_id, outcome, processed_at)
		VALUES (consumer_id('shipping'), gen_random_uuid(), 1, '-infinity'), (consumer_id('shipping'), gen_random_uuid(), 1, '0044-03-15 BC')`)
	require.NoError(t, err)
	_, conn := role(t, db, "", schema.Operator)

	findings := doctor.Purges(t.Context(), conn, db.Schema, []doctor.Consumer{shipping()})

	require.Equal(t, []doctor.Level{doctor.OK}, levels(findings))
}

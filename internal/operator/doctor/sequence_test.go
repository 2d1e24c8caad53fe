package doctor_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/schema"
)

// Rows were copied into a new database, but their sequences were not.
// The doctor names each sequence that keeps a consumer from starting, with a repair that works.
func TestSequences(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	exec := func(sql string) {
		_, err := db.Pool.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	exec(`INSERT INTO inbox_messages (seq, consumer_id, message_id) OVERRIDING SYSTEM VALUE VALUES (7, 1, gen_random_uuid());
		INSERT INTO decisions (id, action) OVERRIDING SYSTEM VALUE VALUES (1, 'look')`)
	name, operator := role(t, db, "", schema.Operator)

	findings := doctor.Sequences(t.Context(), operator, db.Schema)

	require.Equal(t, []doctor.Level{doctor.Problem, doctor.Problem}, levels(findings))
	require.Equal(t, "the sequence of inbox_messages is at 0, but a row has 7", findings[0].Found)
	for _, f := range findings {
		exec(strings.TrimPrefix(f.Do, "stop all writers, and run "))
	}
	require.Empty(t, doctor.Sequences(t.Context(), operator, db.Schema))

	exec(`REVOKE SELECT ON inbox_messages_seq_seq FROM ` + name)
	require.Equal(t, []doctor.Level{doctor.NotChecked}, levels(doctor.Sequences(t.Context(), operator, db.Schema)))
}

// A DBA gave the sequences a cache. Events were then published as 1, 3, 2, 4, and no check said why.
func TestSequences_Cached(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	exec := func(sql string) {
		_, err := db.Pool.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	for _, name := range []string{"inbox_messages_seq_seq", "timers_seq_seq", "outbox_seq_seq", "activity_messages_id_seq"} {
		exec(`ALTER SEQUENCE ` + name + ` CACHE 20`)
	}
	_, operator := role(t, db, "", schema.Operator)

	findings := doctor.Sequences(t.Context(), operator, db.Schema)

	require.Equal(t, []doctor.Level{doctor.Problem, doctor.Problem, doctor.Problem}, levels(findings))
	require.Equal(t, "the sequence of outbox has CACHE 20", findings[2].Found)
	for _, f := range findings {
		exec(strings.TrimPrefix(f.Do, "run "))
	}
	require.Empty(t, doctor.Sequences(t.Context(), operator, db.Schema))
	exec(`ALTER SEQUENCE activity_messages_id_seq CACHE 1`)
}

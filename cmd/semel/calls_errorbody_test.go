package main_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestCalls_ErrorBody(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const reason = "VAT number has expired"
	db := pgtest.New(t)
	ledger(t, db)
	exec := func(sql string, args ...any) {
		_, err := db.Pool.Exec(t.Context(), sql, args...)
		require.NoError(t, err)
	}
	exec(`UPDATE calls SET error_body_at = '2026-03-01 12:00Z', error_body = $1 WHERE message_text = 'evt_1'`, []byte(reason+"\x1b[2J"))
	exec(`INSERT INTO dead_letters (consumer_id, message_id, fingerprint, reason) VALUES (consumer_id('billing'), message_id('evt_1'), 2, 'mismatch')`)
	views := [][]string{{"calls", "show", "-consumer", "billing", "evt_1"}, {"dlq", "show", "1"}}

	for _, args := range views {
		text := mustRun(t, db, args...)
		require.Contains(t, text, `provider's error response to the call "create-invoice", at 2026-03-01 12:00:00Z`)
		require.Contains(t, text, "VAT number has e")
		require.NotContains(t, text, "\x1b")
		require.Contains(t, mustRun(t, db, append(args, "-json")...), `"error_body": "`+reason)
	}
	var looks int
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT count(*) FROM decisions WHERE detail LIKE 'provider%'`).Scan(&looks))
	require.Positive(t, looks)
	require.NotContains(t, mustRun(t, db, "calls", "list", "-json"), reason)
	require.NotContains(t, mustRun(t, db, "dlq", "show", "2"), "provider's error response", "a mismatch is another message")

	exec(`UPDATE calls SET error_body_codec = 'key-1'`)
	for _, args := range views {
		require.Contains(t, mustRun(t, db, args...), `is encoded: 26 bytes under key id "key-1"`)
		require.NotContains(t, mustRun(t, db, append(args, "-json")...), reason)
	}
}

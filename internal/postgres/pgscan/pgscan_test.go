package pgscan_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/testkit/services"
)

// pgx could not read the text of times, intervals and bytes under other output settings.
// Each target returns the value that pgx reads from the binary format.
func TestTargets(t *testing.T) {
	t.Parallel()

	conn, err := pgx.Connect(t.Context(), services.Postgres(t))
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Close(t.Context())) }()
	const allBytes = `(SELECT string_agg(set_byte('a', 0, n), '') FROM generate_series(0, 255) AS n)`
	for _, output := range []string{"hex", "escape"} {
		_, err = conn.Exec(t.Context(), `SET DateStyle = German; SET IntervalStyle = iso_8601; SET bytea_output = `+output)
		require.NoError(t, err)
		requireSame(t, conn, pgscan.Time, "timestamptz_send", "timestamptz", `NULL`, `'infinity'`, `'-infinity'`,
			`'2026-03-04 05:06:07.000008Z'`, `'1969-12-31 23:59:59.999999Z'`, `'4713-01-01 BC'`, `'294276-12-31 23:59:59.999999Z'`)
		requireSame(t, conn, pgscan.Interval, "interval_send", "interval", `NULL`, `'0'`, `'1 mon -2 days 0.000003 s'`)
		requireSame(t, conn, pgscan.Bytes, "", "bytea", `NULL`, `''`, `'\\x41'`, allBytes)
		requireSame(t, conn, pgscan.BytesArray, "", "bytea[]", `NULL`, `'{}'`, `'{{a},{b}}'`, `ARRAY[NULL, '', 'NULL', `+allBytes+`]`)
	}
}

func requireSame[T any](t *testing.T, conn *pgx.Conn, target func(*T) any, send, sqlType string, values ...string) {
	t.Helper()
	for _, value := range values {
		value += "::" + sqlType
		var want T
		require.NoError(t, conn.QueryRow(t.Context(), "SELECT "+value, pgx.QueryExecModeDescribeExec).Scan(&want))
		for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeDescribeExec, pgx.QueryExecModeExec} {
			var got T
			require.NoError(t, conn.QueryRow(t.Context(), "SELECT "+send+"("+value+")", mode).Scan(target(&got)), value)
			require.Equal(t, want, got, "%s in mode %s", value, mode)
		}
	}
}

func FuzzBytes(f *testing.F) {
	for _, seed := range []string{`\`, `\1`, `\400`, `\xzz`, `a\\\000`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var got []byte
		if pgtype.NewMap().Scan(pgtype.ByteaOID, pgtype.TextFormatCode, []byte(text), pgscan.Bytes(&got)) == nil {
			require.LessOrEqual(t, len(got), len(text))
		}
	})
}

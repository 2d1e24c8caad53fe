package sqltx_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Each case runs on pgx's stdlib and on sqltx. The transcripts must be equal.
func TestConformance(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeCacheStatement, pgx.QueryExecModeExec, pgx.QueryExecModeSimpleProtocol} {
		t.Run(mode.String(), func(t *testing.T) {
			t.Parallel()

			config := pgtest.New(t).Pool.Config()
			config.ConnConfig.DefaultQueryExecMode, config.MaxConns = mode, 2
			config.ConnConfig.RuntimeParams["timezone"] = "Asia/Kathmandu"
			pool, err := pgxpool.NewWithConfig(t.Context(), config)
			require.NoError(t, err)
			t.Cleanup(pool.Close)
			_, err = pool.Exec(t.Context(), `CREATE TABLE items (n int); CREATE TYPE mood AS ENUM ('calm');
				CREATE TYPE pair AS (a int, b text); CREATE DOMAIN positive AS int CHECK (VALUE > 0)`)
			require.NoError(t, err)

			for _, tt := range append(valueCases(), statementCases()...) {
				t.Run(tt.name, func(t *testing.T) {
					t.Parallel()

					want := onStdlib(t, pool, tt.run)
					require.Contains(t, want, tt.contains)
					require.Equal(t, want, onSQLTx(t, pool, tt.run))
				})
			}
		})
	}
}

type conformanceCase struct {
	name     string
	contains string // proves that the two sides did not just fail in the same way
	run      func(*transcript)
}

func valueCases() []conformanceCase {
	query := func(text string, args ...any) func(*transcript) {
		return func(s *transcript) { s.rows(s.Query(text, args...)) }
	}
	moment := time.Date(2024, 2, 29, 23, 30, 0, 123456789, time.FixedZone("", -7*3600))
	return []conformanceCase{
		{"Null", "<nil>(<nil>) string()", query(`SELECT $1::int, $2::text, $3::bytea, $4::date, ''`, nil, sql.NullString{}, []byte(nil), (*time.Time)(nil))},
		{"NullAfterValue", "int64(1)", query(`VALUES (1), (NULL), (2)`)},
		{"NoRows", "INT4", query(`SELECT n FROM items`)},
		{"NoColumns", "end", query(`INSERT INTO items VALUES (1)`)},
		{"Integers", "int64(9223372036854775807)", query(`SELECT true, 1::int2, -2, $1::int8, 3::oid, '4'::xid, '5'::cid, '6'::xid8`, int64(math.MaxInt64))},
		{"Floats", "float64(NaN)", query(`SELECT 0.1::float4, $1::float8, 'NaN'::float8, '-Infinity'::float4`, 0.1)},
		{"Numeric", "string(1.50)", query(`SELECT $1::numeric, 1.5::numeric(10, 2), 'NaN'::numeric`, "12345678901234567890.0123456789")},
		{"Text", "string(ü'ß)", query(`SELECT $1::text, 'a'::varchar(5), 'a'::varchar, 'a'::char(3), 'a'::"char", B'10'::varbit(4), B'1'::varbit`, "ü'ß")},
		{"Bytea", "[0 255]", query(`VALUES ($1::bytea), (''), ('\x01')`, []byte{0, 255})},
		{"JSON", "[]uint8([91 49 93])", query(`SELECT $1::json, $2::jsonb, 'null'::jsonb`, "[1]", `{"b":1, "a":2}`)},
		{"JSONFromGoValues", "", query(`SELECT $1::jsonb, $2::jsonb`, json.RawMessage(`[1]`), map[string]int{"a": 1})},
		{"XML", "", query(`SELECT '<a/>'::xml`)}, // a server may lack XML support
		{"Arrays", "string({1,2})", query(`SELECT $1::int8[], $2::text[], '{{1,NULL}}'::int[], '{}'::uuid[]`, []int64{1, 2}, []string{"a,b", ""})},
		{"TimeZones", "12:15:00.123456+05:45", query(`SELECT $1::timestamptz, $1::timestamptz::text, $2::timestamp(3), $3::date, '01:02+03'::timetz`, moment, moment, moment)},
		{"InfiniteTimes", "string(infinity)", query(`SELECT 'infinity'::timestamptz, '-infinity'::timestamp, 'infinity'::date`)},
		{"Intervals", "01:00:00", query(`SELECT $1::interval, '1s'::interval(2), '1'::interval day, '01:02'::time(0)`, time.Hour)},
		{"CustomTypes", "string((1,x))", query(`SELECT $1::mood, (1, 'x')::pair, 1::positive, '{calm}'::mood[], int4range(1, 3), '::1'::inet`, "calm")},
		{"Valuer", "string(01000000-", query(`SELECT $1::uuid`, uuid.UUID{1})},
		{"FailingValuer", "no value", query(`SELECT $1::text`, failingValuer{})},
		{"NamedArguments", "int64(7)", query(`SELECT @n::int`, pgx.NamedArgs{"n": 7})},
		{"SeveralResultSets", "", query(`SELECT 1; SELECT 'a', 2`)}, // only the simple protocol accepts them
		{"ServerError", "*pgconn.PgError", query(`SELECT 0::positive`)},
		{"ErrorInLaterRow", "22012", query(`SELECT 1 / (3 - n) FROM generate_series(1, 5) n`)},
	}
}

func statementCases() []conformanceCase {
	return []conformanceCase{
		{"LastInsertId", "not supported", func(s *transcript) { s.result(s.Exec(`INSERT INTO items VALUES ($1), (2)`, 1)) }},
		{"SeveralStatements", "int64(2)", func(s *transcript) { s.result(s.Exec(`INSERT INTO items VALUES (1), (2); DELETE FROM items`)) }},
		{"Scanners", "[1 2]", func(s *transcript) {
			var list []int64
			var id uuid.UUID
			s.add(s.QueryRow(`SELECT ARRAY[1, 2], md5('')::uuid`).Scan(pgtype.NewMap().SQLScanner(&list), &id))
			s.add(list, id, s.QueryRow(`SELECT n FROM items`).Scan(new(int)), s.QueryRow(`SELECT 'a'`).Scan(new(int)))
		}},
		{"Savepoint", "25P02", func(s *transcript) {
			for _, text := range []string{`INSERT INTO items VALUES (1)`, `SAVEPOINT a`, `DELETE FROM items`, `SELECT 1/0`, `SELECT`, `ROLLBACK TO a`} {
				s.result(s.Exec(text))
			}
			s.rows(s.Query(`SELECT n FROM items`))
		}},
		{"Prepared", "int64(8)", func(s *transcript) {
			stmt, err := s.Prepare(`INSERT INTO items VALUES ($1) RETURNING n`)
			require.NoError(s.t, err)
			s.result(stmt.Exec(7))
			s.rows(s.Stmt(stmt).Query(8))
			s.add(stmt.Close())
			s.result(stmt.Exec(9))
		}},
		{"PrepareInvalid", "42601", func(s *transcript) { s.add(s.Prepare(`SELECT (`)) }},
		{"CloseEarly", "int64(7)", func(s *transcript) {
			s.add(s.QueryRow(`SELECT generate_series(1, 5000)`).Scan(new(int)))
			s.rows(s.Query(`SELECT 7`))
		}},
		{"DeadlineDuringQuery", "bool(true)", func(s *transcript) {
			ctx, cancel := context.WithTimeout(s.t.Context(), 200*time.Millisecond)
			defer cancel()
			_, err := s.ExecContext(ctx, `SELECT pg_sleep(30)`)
			s.add(errors.Is(err, context.DeadlineExceeded))
		}},
		{"CancelBetweenRows", "bool(true)", func(s *transcript) {
			ctx, cancel := context.WithCancel(s.t.Context())
			defer cancel()
			rows, err := s.QueryContext(ctx, `SELECT repeat('x', 20000), pg_sleep(n) FROM unnest(ARRAY[0, 0, 30]) n`)
			require.NoError(s.t, err)
			for rows.Next() {
				cancel()
			}
			s.add(errors.Is(rows.Err(), context.Canceled))
		}},
	}
}

type failingValuer struct{}

func (failingValuer) Value() (driver.Value, error) { return nil, errors.New("no value") }

func onStdlib(t *testing.T, pool *pgxpool.Pool, run func(*transcript)) string {
	t.Helper()
	db := stdlib.OpenDBFromPool(pool)
	defer func() { require.NoError(t, db.Close()) }()
	tx, err := db.BeginTx(t.Context(), nil)
	require.NoError(t, err)
	defer tx.Rollback() //nolint:errcheck // some cases close the connection
	s := &transcript{Tx: tx, t: t}
	run(s)
	return s.text.String()
}

func onSQLTx(t *testing.T, pool *pgxpool.Pool, run func(*transcript)) string {
	t.Helper()
	tx, err := pool.Begin(t.Context())
	require.NoError(t, err)
	defer tx.Rollback(t.Context()) //nolint:errcheck // some cases close the connection
	s := &transcript{t: t}
	require.NoError(t, sqltx.Func(func(_ context.Context, tx *sql.Tx, _ *handler.Message) error {
		s.Tx = tx
		run(s)
		return nil
	})(t.Context(), tx, nil))
	return s.text.String()
}

// transcript records the results of a transaction, with their Go types.
type transcript struct {
	*sql.Tx
	t    *testing.T
	text strings.Builder
}

func (s *transcript) add(values ...any) {
	for _, value := range values {
		fmt.Fprintf(&s.text, "%T(%v) ", value, value)
	}
	s.text.WriteByte('\n')
}

func (s *transcript) result(result sql.Result, err error) {
	s.add(err)
	if err == nil {
		s.add(result.RowsAffected())
		s.add(result.LastInsertId())
	}
}

func (s *transcript) rows(rows *sql.Rows, err error) {
	s.add(err)
	if err != nil {
		return
	}
	columns, err := rows.ColumnTypes()
	require.NoError(s.t, err)
	values, dest := make([]any, len(columns)), make([]any, len(columns))
	for i, column := range columns {
		dest[i] = &values[i]
		s.add(column.Name(), column.DatabaseTypeName(), column.ScanType())
		s.add(column.Length())
		s.add(column.DecimalSize())
		s.add(column.Nullable())
	}
	for rows.Next() {
		s.add(rows.Scan(dest...))
		s.add(values...)
	}
	s.add("end", rows.NextResultSet(), rows.Err(), rows.Close())
}

package dedup_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// claimers returns a claim function for each driver: pgx and database/sql.
func claimers() map[string]func(t *testing.T, db *pgtest.DB, consumer, id string, commit bool) (bool, error) {
	return map[string]func(t *testing.T, db *pgtest.DB, consumer, id string, commit bool) (bool, error){
		"Pgx": func(t *testing.T, db *pgtest.DB, consumer, id string, commit bool) (bool, error) {
			t.Helper()
			tx, err := db.Pool.Begin(t.Context())
			require.NoError(t, err)
			defer func() { _ = tx.Rollback(context.WithoutCancel(t.Context())) }()
			claimed, err := dedup.NewStore(db.Schema).Claim(t.Context(), tx, consumer, id)
			if commit && err == nil {
				require.NoError(t, tx.Commit(t.Context()))
			}
			return claimed, err
		},
		"SQL": func(t *testing.T, db *pgtest.DB, consumer, id string, commit bool) (bool, error) {
			t.Helper()
			conn := stdlib.OpenDBFromPool(db.Pool)
			defer func() { require.NoError(t, conn.Close()) }()
			tx, err := conn.BeginTx(t.Context(), nil)
			require.NoError(t, err)
			defer func() { _ = tx.Rollback() }()
			claimed, err := dedup.NewStore(db.Schema).ClaimSQL(t.Context(), tx, consumer, id)
			if commit && err == nil {
				require.NoError(t, tx.Commit())
			}
			return claimed, err
		},
	}
}

func TestClaim(t *testing.T) {
	t.Parallel()

	for name, claim := range claimers() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			for _, id := range []string{"evt_1", "9b2f8e34-5d0c-4c1e-8b1a-3f1d6f0a7c11"} {
				claimed, err := claim(t, db, "shipping", id, false)
				require.NoError(t, err)
				require.True(t, claimed)

				claimed, err = claim(t, db, "shipping", id, true)
				require.NoError(t, err)
				require.True(t, claimed, "the first one rolled back")

				claimed, err = claim(t, db, "shipping", id, true)
				require.NoError(t, err)
				require.False(t, claimed, "its effect is committed")

				claimed, err = claim(t, db, "invoicing", id, true)
				require.NoError(t, err)
				require.True(t, claimed, "another consumer")
			}
		})
	}
}

func TestClaim_BadInput(t *testing.T) {
	t.Parallel()

	for name, claim := range claimers() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			for _, id := range []string{"", "  ", strings.Repeat("x", 256), "a\x00b", "\xff"} {
				_, err := claim(t, db, "shipping", id, false)
				require.ErrorIs(t, err, dedup.ErrBadID)
			}
			for _, consumer := range []string{"", " ", "a\x00", strings.Repeat("c", 256)} {
				_, err := claim(t, db, consumer, "evt_1", false)
				require.ErrorIs(t, err, dedup.ErrBadConsumer)
			}
		})
	}
}

// The package-level functions return driver errors and validation errors.
func TestClaim_PackageFunctions(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	tx, err := db.Pool.Begin(t.Context())
	require.NoError(t, err)
	_, err = tx.Exec(t.Context(), `SELECT 1/0`)
	require.Error(t, err)

	_, err = dedup.Claim(t.Context(), tx, "shipping", "evt_1")

	require.ErrorContains(t, err, `claim message "evt_1" for consumer "shipping"`)
	var pg *pgconn.PgError
	require.ErrorAs(t, err, &pg, "the driver's error is kept")
	require.NoError(t, tx.Rollback(t.Context()))

	conn := stdlib.OpenDBFromPool(db.Pool)
	defer func() { require.NoError(t, conn.Close()) }()
	stx, err := conn.BeginTx(t.Context(), &sql.TxOptions{})
	require.NoError(t, err)
	_, err = dedup.ClaimSQL(t.Context(), stx, "shipping", "")
	require.ErrorIs(t, err, dedup.ErrBadID)
	require.NoError(t, stx.Rollback())
}

// A copy waits for the transaction that has the message, and gets it when that
// rolls back.
func TestClaim_WaitsForTheFirst(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, commit := range []bool{true, false} {
		db := pgtest.New(t)
		store := dedup.NewStore(db.Schema)
		first, err := db.Pool.Begin(t.Context())
		require.NoError(t, err)
		claimed, err := store.Claim(t.Context(), first, "shipping", "evt_1")
		require.NoError(t, err)
		require.True(t, claimed)

		second, err := db.Pool.Begin(t.Context())
		require.NoError(t, err)
		pid := second.Conn().PgConn().PID()
		var wg sync.WaitGroup
		wg.Go(func() {
			claimed, err := store.Claim(t.Context(), second, "shipping", "evt_1")
			require.NoError(t, err)
			require.Equal(t, !commit, claimed)
		})
		testkit.Await(t, "the second transaction's wait for the lock", func() bool {
			var waits bool
			require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT coalesce(wait_event_type = 'Lock', false) FROM pg_stat_activity WHERE pid = $1`, pid).Scan(&waits))
			return waits
		})
		if commit {
			require.NoError(t, first.Commit(t.Context()))
		} else {
			require.NoError(t, first.Rollback(t.Context()))
		}
		wg.Wait()
		require.NoError(t, second.Rollback(t.Context()))
	}
}

// Go and SQL compute the same hashes, so that operators can find records with
// SQL.
func TestHashes_AgreeWithSQL(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	prefix := pgx.Identifier{db.Schema}.Sanitize() + "."
	for _, text := range []string{"evt_1", "", "ç", "9b2f8e34-5d0c-4c1e-8b1a-3f1d6f0a7c11", "9B2F8E34-5D0C-4C1E-8B1A-3F1D6F0A7C11", "130d007a-93ee-8789-b54c-e4978834551d", strings.Repeat("x", 255)} {
		var consumer int32
		var id dedup.ID
		var fingerprint int64
		require.NoError(t, db.Pool.QueryRow(t.Context(),
			`SELECT `+prefix+`consumer_id($1), `+prefix+`message_id($1), `+prefix+`fingerprint($1, $2)`, text, []byte(text)).Scan(&consumer, &id, &fingerprint))
		require.Equal(t, dedup.ConsumerID(text), consumer, "%q", text)
		require.Equal(t, dedup.MessageID(text), id, "%q", text)
		require.Equal(t, dedup.Fingerprint(text, []byte(text)), fingerprint, "%q", text)
	}
	for outcome := handler.Processed; outcome <= handler.Dead; outcome++ {
		var name string
		require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT `+prefix+`outcome_name($1)`, int16(outcome)).Scan(&name))
		require.Equal(t, outcome.String(), name)
	}
}

func TestRegister(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	store := dedup.NewStore(db.Schema)
	require.NoError(t, store.Register(t.Context(), db.Pool, "shipping"))

	_, err := db.Pool.Exec(t.Context(), `UPDATE `+pgx.Identifier{db.Schema, "consumers"}.Sanitize()+` SET name = 'taken' WHERE name = 'shipping'`)
	require.NoError(t, err)
	err = store.Register(t.Context(), db.Pool, "shipping")
	require.ErrorIs(t, err, dedup.ErrConsumerCollision)
	require.ErrorContains(t, err, `"taken"`)

	require.ErrorIs(t, dedup.Register(t.Context(), db.Pool, ""), dedup.ErrBadConsumer)
}

// Several processes of a new service register concurrently. At READ COMMITTED,
// either unique key may conflict. At higher levels, the second process gets a
// serialization failure. All must start.
func TestRegister_Concurrent(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, isolation := range []string{"read committed", "repeatable read", "serializable"} {
		t.Run(isolation, func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			config := db.Pool.Config()
			config.ConnConfig.RuntimeParams["default_transaction_isolation"] = isolation
			pool, err := pgxpool.NewWithConfig(t.Context(), config)
			require.NoError(t, err)
			defer pool.Close()
			store := dedup.NewStore(db.Schema)
			for i := range 100 {
				var wg sync.WaitGroup
				var errs [2]error
				for n := range errs {
					wg.Go(func() { errs[n] = store.Register(t.Context(), pool, fmt.Sprint("shipping", i)) })
				}
				wg.Wait()
				require.NoError(t, errors.Join(errs[:]...))
			}
		})
	}
}

// A trigger dropped the claim's row, and Claim reported a duplicate. It
// returns an error instead.
func TestClaim_NoRecord(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `
		CREATE FUNCTION drop_row() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NULL; END $$;
		CREATE TRIGGER drop_row BEFORE INSERT ON processed_messages FOR EACH ROW EXECUTE FUNCTION drop_row()`)
	require.NoError(t, err)
	for name, claim := range claimers() {
		_, err := claim(t, db, "shipping", "evt_1", true)
		require.ErrorIs(t, err, dedup.ErrNoRecord, name)
	}
}

// Claim checks no schema version, so it must not need the column of migration 8.
func TestClaim_Schema7(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `ALTER TABLE processed_messages DROP COLUMN variant`)
	require.NoError(t, err)

	for name, claim := range claimers() {
		for _, want := range []bool{true, false} {
			claimed, err := claim(t, db, "shipping", name, true)
			require.NoError(t, err, name)
			require.Equal(t, want, claimed, name)
		}
	}
}

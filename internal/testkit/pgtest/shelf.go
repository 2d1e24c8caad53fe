package pgtest

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"sync"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// createShelf makes the list of the emptied schemas (see [services.ShelfVariable]).
// IF NOT EXISTS alone fails if two processes create it.
const createShelf = `
SELECT pg_advisory_xact_lock(hashtext('pgtest shelf'));
CREATE SCHEMA IF NOT EXISTS pgtest;
CREATE TABLE IF NOT EXISTS pgtest.shelf (name text PRIMARY KEY, migrations text NOT NULL)`

const takeFromShelf = `
DELETE FROM pgtest.shelf
WHERE name = (SELECT name FROM pgtest.shelf WHERE migrations = $1 LIMIT 1 FOR UPDATE SKIP LOCKED)
RETURNING name`

// migrationsHash keeps a schema from a process with other migrations: an edited one, or a mutant.
var migrationsHash = sync.OnceValue(func() string {
	hash := sha256.New()
	_ = schema.Print(hash, schema.Default, 0, schema.Version) // the arguments are valid, and a hash takes any write
	return fmt.Sprintf("version %d, %x", schema.Version, hash.Sum(nil))
})

func usesShelf() bool { return os.Getenv(services.ShelfVariable) == "1" }

// adoptOrMigrate makes s a schema from the shelf, or else creates it.
func (s *testSchema) adoptOrMigrate(ctx context.Context) error {
	if usesShelf() {
		if _, err := s.conn.Exec(ctx, createShelf); err != nil {
			return err
		}
		if err := s.conn.QueryRow(ctx, takeFromShelf, migrationsHash()).Scan(&s.name); !errors.Is(err, pgx.ErrNoRows) {
			return err
		}
	}
	_, err := schema.Up(ctx, s.conn, s.name, 0)
	return err
}

// shelveOrDrop gives up an emptied schema.
func (s *testSchema) shelveOrDrop(ctx context.Context) error {
	if !usesShelf() {
		return s.drop(ctx)
	}
	_, err := s.conn.Exec(ctx, `INSERT INTO pgtest.shelf (name, migrations) VALUES ($1, $2)`, s.name, migrationsHash())
	return errors.Join(err, s.conn.Close(ctx))
}

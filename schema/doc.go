// Package schema creates and migrates Semel's tables.
//
// The package contains numbered migrations in both directions. [Up] applies them, and [Check]
// verifies that the database is ready for your program:
//
//	applied, err := schema.Up(ctx, pool, schema.Default, 0) // to the newest
//	...
//	err = schema.Check(ctx, pool, schema.Default) // at startup
//
// If someone else runs your migrations, [Print] writes them as SQL for a database administrator,
// and a [Tool] writes them in the format of goose or golang-migrate.
//
// Semel's queries refer to tables in the form "semel.table". [Qualify] replaces that prefix with
// the schema name that you have configured.
//
// # Rolling deploys
//
// Each migration records the oldest version of Semel that is compatible with it. A program fails to
// start only if it is older than that version, or if a migration that it requires is missing. You
// can therefore migrate before a deploy, and roll back a program without reverting its migrations.
//
// # Concurrency
//
// Any number of processes can migrate at the same time. Each migration runs in one transaction,
// which holds a transaction-level advisory lock on the schema's name. This also works behind
// PgBouncer in transaction mode.
package schema

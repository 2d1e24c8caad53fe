// Package schema creates and migrates Semel's tables. The versioned up and down
// migrations are embedded. [Print] writes them for a DBA, and a [Tool] for goose
// or golang-migrate.
//
//	applied, err := schema.Up(ctx, pool, schema.Default, 0) // to the newest
//	...
//	err = schema.Check(ctx, pool, schema.Default) // at startup
//
// Queries refer to tables as "semel.table". [Qualify] substitutes the
// configured schema name.
//
// # Rolling deploys
//
// Each migration records the oldest compatible binary. A program refuses to
// start only if it is older than that, or if a required migration is missing.
// You can therefore migrate before a deploy, and roll back a program without
// reverting its migrations.
//
// # Concurrency
//
// Any number of processes may migrate at once. Each migration is one
// transaction that holds a transaction-level advisory lock on the schema name.
// This also works behind PgBouncer in transaction mode.
package schema

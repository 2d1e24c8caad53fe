// Package routers shows idempotency keys under Gin and Echo. Each folder has one file to copy.
// ".ci/run test-integrations" runs them all on PostgreSQL.
//
// The context of a framework writes directly to the client, who would get a 201 before the
// commit. So each adapter points that context to Semel's buffer while the handler runs.
package routers

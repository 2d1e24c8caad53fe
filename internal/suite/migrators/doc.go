// Package migrators tests Semel's migration files with the real goose and golang-migrate.
// It is a separate module, so that Semel does not depend on them.
package migrators

// Package exampledb is empty: the test kit is internal/testkit/exampledb.
//
// The tests of the telemetry modules of release b46532b import this path.
// Without it, "go mod tidy" fails for the users of those modules.
package exampledb

// Package pgtest is empty: the test kit is internal/testkit/pgtest.
//
// The tests of the telemetry modules of release b46532b import this path.
// Without it, "go mod tidy" fails for the users of those modules.
package pgtest

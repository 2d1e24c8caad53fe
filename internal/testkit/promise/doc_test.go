// Package promise_test shows Semel's promise through its public API, one sentence in each test.
// To read their names, run "go test -v ./internal/testkit/promise".
//
// Each test forces the order of its events, so it has one outcome. The effects are plain
// inserts without a unique key, which could hide a second effect.
package promise_test

package main

import (
	"testing"

	"github.com/semel-go/semel/examples/internal/programtest"
	"github.com/semel-go/semel/outbox"
)

var program programtest.Package

func TestMain(m *testing.M) { program.Main(m) }

type testBundle struct {
	programtest.Schema
	approvals

	woken int // number of wake calls
}

// setup creates the service in a new schema.
func setup(t *testing.T) *testBundle {
	t.Helper()
	b := &testBundle{Schema: program.Schema(t, tablesSQL)}
	b.approvals = approvals{pool: b.Pool, events: outbox.NewWriter(b.Name), wake: func() { b.woken++ }}
	return b
}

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
	*ledger
}

// setup creates a ledger in a new schema.
func setup(t *testing.T) *testBundle {
	t.Helper()
	s := program.Schema(t, tablesSQL)
	return &testBundle{Schema: s, ledger: &ledger{pool: s.Pool, events: outbox.NewWriter(s.Name), wake: func() {}}}
}

// publish simulates correct relays by copying the outbox to topic_records.
func (b *testBundle) publish(t *testing.T) {
	t.Helper()
	b.Exec(t, `
		INSERT INTO topic_records (kind, aggregate, version, message, place)
		SELECT aggregatetype, aggregateid, version, id, seq FROM semel.outbox;
		UPDATE semel.outbox SET published_at = clock_timestamp()`)
}

package outbox_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/outbox"
)

// Case A12: an operator replaces the outbox table or its sequence under a running
// relay. The relay logs an error, and publishes again after the repair that it names.
func TestRelay_TableReplaced(t *testing.T) {
	t.Parallel()

	const (
		rename = `ALTER TABLE semel.outbox RENAME TO old;`
		create = `CREATE TABLE semel.outbox (LIKE semel.old INCLUDING ALL);`
	)
	tests := []struct {
		name, change, want string
		repair             bool
	}{
		{"NewSequence", rename + create, "the table was replaced", true},
		{"SameNames", rename + `ALTER SEQUENCE semel.outbox_seq_seq RENAME TO old_seq;` + create, "the table was replaced", false},
		{"BeyondSequence", `INSERT INTO semel.outbox (seq, id, aggregatetype, aggregateid, type) OVERRIDING SYSTEM VALUE
			VALUES (1000, gen_random_uuid(), 'order', 'copied', 'T')`, "behind its events", true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			log, cfg := &logBuffer{}, quick()
			cfg.Logger = log.logger()
			b.relay(t, &recorder{}, cfg)
			b.write(t, order("before", 1))
			b.awaitPublished(t, 1)

			b.exec(t, tt.change)
			b.write(t, orders("after", 5, 1)...)

			require.Eventually(t, func() bool { return strings.Contains(log.String(), tt.want) }, deadline, tick)
			if tt.repair {
				require.Eventually(t, func() bool { return strings.Contains(log.String(), "until the outbox is repaired") }, deadline, tick)
				second, err := outbox.NewRelay(b.Pool, &recorder{}, outbox.RelayConfig{Schema: b.Schema})
				require.NoError(t, err)
				err = second.Run(t.Context())
				require.ErrorContains(t, err, " run ")
				_, repair, _ := strings.Cut(err.Error(), " run ")
				b.exec(t, repair)
			}
			require.Eventually(t, func() bool {
				return query[bool](t, b, `SELECT bool_and(published_at IS NOT NULL) FROM semel.outbox`)
			}, deadline, tick)
		})
	}
}

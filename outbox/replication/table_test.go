package replication_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/commitlog"
	"github.com/semel-go/semel/internal/testkit/services"
)

// An operator changes the table or the publication under a running relay.
func TestEngine_Changes(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	publication := commitlog.Publication("semel")
	tests := []struct{ name, change string }{
		{"Partitioned", `
			DROP VIEW semel.events;
			ALTER TABLE semel.outbox RENAME TO old;
			ALTER SEQUENCE semel.outbox_seq_seq RENAME TO old_seq;
			CREATE TABLE semel.outbox (LIKE semel.old INCLUDING ALL) PARTITION BY HASH (id);
			CREATE TABLE semel.even PARTITION OF semel.outbox FOR VALUES WITH (MODULUS 2, REMAINDER 0);
			CREATE TABLE semel.odd PARTITION OF semel.outbox FOR VALUES WITH (MODULUS 2, REMAINDER 1)`},
		{"Truncate", `TRUNCATE semel.outbox`},
		{"AddColumn", `ALTER TABLE semel.outbox ADD COLUMN tenant text DEFAULT 'a'`},
		{"PublicationWithoutInserts", `ALTER PUBLICATION ` + publication + ` SET (publish = '')`},
		{"PublicationDropped", `DROP PUBLICATION ` + publication},
		{"PublicationOfAllColumns", `ALTER PUBLICATION ` + publication + ` SET TABLE semel.outbox; ALTER TABLE semel.outbox ADD COLUMN tenant text`},
	}
	for _, tt := range services.Sample(tests, 4) {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, "")
			relay := b.following(t, neverPolls())
			b.requirePublished(t)

			b.exec(t, tt.change)

			b.exec(t, insertMany, 100)
			b.publish(t, "1")
			b.requireFollows(t, relay)
			b.exec(t, insertMany, 100)
			require.Greater(t, b.requirePublished(t), 200)
		})
	}
}

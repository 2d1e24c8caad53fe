package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/outbox"
)

// The result must detect every kind of lost or duplicate effect.
func TestCountMessages(t *testing.T) {
	t.Parallel()

	// Three messages are journaled and archived. Two are transformed and one is
	// a dead letter. The partner has only two MDNs so far.
	const event = `INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type, payload, published_at) VALUES (gen_random_uuid(), 'interchange', 'm1', 'EdiMessageReceived', '', now());`
	correctState := `
		INSERT INTO semel.consumers (id, name) VALUES (7, 'transform'), (8, 'edihub');
		INSERT INTO interchanges (id, partner, message_id, unb_ref, sender, recipient, raw, received_at, mdn)
		SELECT 'm' || n, 'p', n, 'u', 's', 'r', 'raw', now(), 'mdn' FROM generate_series(1, 3) AS n;
		` + event + strings.Replace(event, "m1", "m2", 1) + strings.Replace(event, "m1", "m3", 1) + `
		INSERT INTO documents (interchange, event, document) VALUES ('m1', 'e1', '{}'), ('m2', 'e2', '{}');
		INSERT INTO semel.dead_letters (consumer_id, message_id, reason, correlation_id, fingerprint)
		VALUES (7, gen_random_uuid(), 'permanent', 'm3', 1), (8, gen_random_uuid(), 'mismatch', 'm1', 2);
		INSERT INTO archived (interchange, event, object, sha256, retain_until)
		SELECT 'm' || n, 'e' || n, n || '.edi', '` + hashOf([]byte("copy")) + `', now() FROM generate_series(1, 3) AS n;
		INSERT INTO partner_mdns (id, mdn) VALUES ('m1', 'mdn'), ('m2', 'mdn')`

	tests := []struct {
		name          string
		damage        string
		lost, doubled int64
	}{
		{name: "NothingWrong"},
		{name: "EventLost", damage: `DELETE FROM semel.outbox WHERE aggregateid = 'm1'`, lost: 1},
		{name: "EventNotPublished", damage: `UPDATE semel.outbox SET published_at = NULL WHERE aggregateid = 'm1'`, lost: 1},
		{name: "DocumentLost", damage: `DELETE FROM documents WHERE interchange = 'm1'`, lost: 1},
		{name: "DeadLetterLost", damage: `DELETE FROM semel.dead_letters WHERE reason = 'permanent'`, lost: 1},
		{name: "CopyLost", damage: `DELETE FROM archived WHERE interchange = 'm3'`, lost: 1},
		{name: "CopyUnreadable", damage: `UPDATE archived SET object = 'gone.edi' WHERE interchange = 'm3'`, lost: 1},
		{name: "CopyAltered", damage: `UPDATE archived SET sha256 = 'other' WHERE interchange = 'm3'`, lost: 1},
		{name: "MDNWithoutJournal", damage: `DELETE FROM interchanges WHERE id = 'm1'; DELETE FROM semel.outbox WHERE aggregateid = 'm1';
			DELETE FROM documents WHERE interchange = 'm1'; DELETE FROM archived WHERE interchange = 'm1'`, lost: 1},
		{name: "WrongMDN", damage: `UPDATE partner_mdns SET mdn = 'other' WHERE id = 'm1'`, lost: 1},
		{name: "DuplicateMDN", damage: `INSERT INTO partner_mdns (id, mdn) VALUES ('m1', 'mdn')`, doubled: 1},
		{name: "ConflictingMDNs", damage: `INSERT INTO partner_mdns (id, mdn) VALUES ('m1', 'other')`, lost: 1, doubled: 1},
		{name: "JournaledTwice", damage: `INSERT INTO interchanges SELECT * FROM interchanges WHERE id = 'm1'`, doubled: 1},
		{name: "TwoEvents", damage: event, doubled: 1},
		{name: "TwoDocuments", damage: `INSERT INTO documents (interchange, event, document) VALUES ('m1', 'e1', '{}')`, doubled: 1},
		{name: "DocumentAndDeadLetter", damage: `INSERT INTO documents (interchange, event, document) VALUES ('m3', 'e3', '{}')`, doubled: 1},
		{name: "TwoCopies", damage: `INSERT INTO archived SELECT * FROM archived WHERE interchange = 'm1'`, doubled: 1},
		{name: "EventWithoutMessage", damage: strings.Replace(event, "m1", "m9", 1), doubled: 1},
		{name: "LostAndDoubled", damage: `UPDATE documents SET interchange = 'm2'`, lost: 1, doubled: 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s := program.Schema(t, tablesSQL)
			s.Exec(t, correctState)
			s.Exec(t, tt.damage)
			dir := t.TempDir()
			for _, name := range []string{"1.edi", "2.edi", "3.edi"} {
				require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("copy"), 0o600))
			}

			counted, err := countMessages(t.Context(), s.Pool, s.Name, outbox.DirectoryArchive(dir))

			require.NoError(t, err)
			sum := result{posts: 4, counts: counted}
			require.Equal(t, tt.lost, sum.lost, "%s", sum)
			require.Equal(t, tt.doubled, sum.doubled, "%s", sum)
			require.Equal(t, tt.lost+tt.doubled == 0, sum.OK(), "%s", sum)
			require.EqualValues(t, 1, sum.mismatches)
		})
	}
}

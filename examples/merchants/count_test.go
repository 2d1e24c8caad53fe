package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The result must detect every kind of lost or duplicate effect.
func TestCountApprovals(t *testing.T) {
	t.Parallel()

	// Two of three merchants are approved and fully processed. One event was
	// published twice, which is normal for a relay.
	const correctState = `
		INSERT INTO merchants (id, name, iban, status)
		VALUES ('m1', '', '', 'approved'), ('m2', '', '', 'approved'), ('m3', '', '', 'submitted');
		INSERT INTO topic_records (message, merchant_id) VALUES ('e1', 'm1'), ('e2', 'm2'), ('e2', 'm2');
		INSERT INTO configurations (merchant_id) VALUES ('m1'), ('m2');
		INSERT INTO search_index (merchant_id, words, version, message) VALUES ('m1', '', 2, 'e1'), ('m2', '', 2, 'e2')`

	tests := []struct {
		name          string
		damage        string
		confirmed     []string
		lost, doubled int64
	}{
		{name: "NothingWrong"},
		{name: "EventLost", damage: `DELETE FROM topic_records WHERE merchant_id = 'm2'`, lost: 1},
		{name: "ConfigurationLost", damage: `DELETE FROM configurations WHERE merchant_id = 'm1'`, lost: 1},
		{name: "EntryLost", damage: `DELETE FROM search_index WHERE merchant_id = 'm1'`, lost: 1},
		{name: "AllLost", damage: `DELETE FROM topic_records; DELETE FROM configurations; DELETE FROM search_index`, lost: 2},
		{name: "LostInDifferentPlaces", damage: `DELETE FROM topic_records WHERE merchant_id = 'm1'; DELETE FROM search_index WHERE merchant_id = 'm2'`, lost: 2},
		{name: "ApprovalGone", confirmed: []string{"m1", "m3"}, lost: 1},
		{name: "TwoEvents", damage: `INSERT INTO topic_records (message, merchant_id) VALUES ('e3', 'm1')`, doubled: 1},
		{name: "TwoConfigurations", damage: `INSERT INTO configurations (merchant_id) VALUES ('m1')`, doubled: 1},
		{name: "TwoEntries", damage: `INSERT INTO search_index (merchant_id, words, version, message) VALUES ('m2', '', 2, 'e2')`, doubled: 1},
		{name: "RolledBackYetPublished", damage: `INSERT INTO topic_records (message, merchant_id) VALUES ('e3', 'm3')`, doubled: 1},
		{name: "LostAndDoubled", damage: `UPDATE search_index SET merchant_id = 'm1'`, lost: 1, doubled: 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			b.Exec(t, correctState)
			b.Exec(t, tt.damage)
			confirmed := tt.confirmed
			if confirmed == nil {
				confirmed = []string{"m1", "m2"}
			}

			counted, err := countApprovals(t.Context(), b.Pool, b.Name, confirmed)

			require.NoError(t, err)
			sum := result{counts: counted}
			require.Equal(t, tt.lost, sum.lost, "%s", sum)
			require.Equal(t, tt.doubled, sum.doubled, "%s", sum)
			require.Equal(t, tt.lost+tt.doubled == 0, sum.OK(), "%s", sum)
			require.EqualValues(t, 2, sum.approvals)
		})
	}
}

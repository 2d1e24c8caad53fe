package repair_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox/repair"
)

// The erasure of user_12, Ann Lee, also blanked admin_user_12 and Mary Ann Lee. Its preview had shown only counts.
func TestErase_PartOfAnotherPerson(t *testing.T) {
	t.Parallel()

	b := setupErase(t)
	b.addEvents(t, 6, `(ARRAY['user_12', 'user_12', '{"to":"c/o Ann Lee"}', 'admin_user_12', 'Mary Ann Lee', 'Dear Ann Lee, hello'])[n]`)
	b.request = repair.Erasure{Keys: []string{"user_12"}, Texts: []string{"Ann Lee"}}
	quoted := func(quote string, rows int64) repair.ErasedRows {
		return repair.ErasedRows{Table: "outbox", Of: "order", Count: rows, Examples: []string{quote}}
	}
	left := func() string {
		return b.text(t, `SELECT coalesce(string_agg(as_text(payload), '; ' ORDER BY seq), '') FROM outbox WHERE payload <> ''`)
	}

	require.Equal(t, []repair.ErasedRows{quoted("c/o Ann Lee", 1), quoted("user_12", 2)}, b.erase(t).Matches)

	b.request.Apply = true
	erased := b.erase(t)
	require.False(t, erased.Complete)
	require.Empty(t, erased.Matches)
	require.Equal(t, []repair.ErasedRows{quoted("Dear Ann Lee", 1), quoted("Mary Ann Lee", 1), quoted("admin_user_12", 1)}, erased.Doubtful)
	require.Equal(t, "admin_user_12; Mary Ann Lee; Dear Ann Lee, hello", left())
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM decisions WHERE detail LIKE '%, 3 doubtful'`))

	b.request.Texts, b.request.Doubtful = append(b.request.Texts, "Dear Ann Lee"), repair.KeepDoubtful
	require.True(t, b.erase(t).Complete)
	require.Equal(t, "admin_user_12; Mary Ann Lee", left())

	b.request.Doubtful = repair.EraseDoubtful
	require.True(t, b.erase(t).Complete)
	require.Empty(t, left())
}

// Each row has a quote of its own. The report stays bounded, and still counts them all.
func TestErase_ManyQuotes(t *testing.T) {
	t.Parallel()

	b := setupErase(t)
	b.addEvents(t, 250, `'invoice' || n || '_cus_1'`)

	doubtful := b.erase(t).Doubtful

	require.Len(t, doubtful, 201)
	require.Equal(t, repair.ErasedRows{Table: "outbox", Count: 50}, doubtful[0])
}

// The dead letter of admin_cus_1 mentions cus_1. That must not blank the admin's whole message.
func TestErase_MentionUnderADoubtfulKey(t *testing.T) {
	t.Parallel()

	b := setupErase(t)
	b.call(t, "m1", "admin_cus_1", "the admin's address")
	b.Exec(t, `INSERT INTO dead_letters (consumer_id, message_id, reason, state, resolved_at, key, payload)
		SELECT consumer_id, message_id, 'permanent', 'resolved', now(), 'admin_cus_1', 'cus_1' FROM calls`)
	require.Equal(t, []string{"dead_letters 1"}, counts(b.erase(t).Doubtful))

	b.request.Doubtful = repair.KeepDoubtful

	require.Equal(t, []string{"dead_letters 1"}, counts(b.erase(t).Blanked))
}

// The record charge_cus_1 is doubtful, until a later table shows that its message has the person's key.
func TestErase_KeySettlesADoubt(t *testing.T) {
	t.Parallel()

	b := setupErase(t)
	b.call(t, "charge_cus_1", "cus_1", "address")

	erased := b.erase(t)

	require.True(t, erased.Complete)
	require.Equal(t, []string{"calls 1", "processed_messages 1"}, counts(erased.Blanked))
}

package dlqjobs_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox/repair"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// An operator's note names a customer. The erasure of that customer blanks the note, and the decision stays.
func TestErase_BlanksTheNoteOfAJob(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, nil)
	b.exec(t, `INSERT INTO dead_letters (consumer_id, message_id, reason) VALUES (1, gen_random_uuid(), 'permanent')`)
	sel, err := b.store.Select(t.Context(), b.Pool, dlq.Filter{})
	require.NoError(t, err)
	job, err := b.store.Start(t.Context(), b.Pool, sel, dlqjobs.Config{Action: dlqjobs.Discard, By: "ben", Note: "refunded ann@example.com"})
	require.NoError(t, err)
	b.drive(t, job.ID)
	note := func() string {
		decisions, err := audit.NewStore(b.Schema).List(t.Context(), b.Pool, audit.Filter{JobID: job.ID})
		require.NoError(t, err)
		require.Len(t, decisions, 1)
		return decisions[0].Detail
	}
	require.Equal(t, "refunded ann@example.com", note())

	_, err = repair.NewStore(b.Schema).Erase(t.Context(), b.Pool, repair.Erasure{Texts: []string{"ann@example.com"}, Apply: true})

	require.NoError(t, err)
	require.Empty(t, note())
}

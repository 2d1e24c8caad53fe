package schema_test

import (
	"fmt"
	"testing"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/tables/deadletters"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// One of two mismatches was redacted before migration 33. The migration clears the error body of only its call.
func TestUp_RedactsCallsOfMismatches(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, first := setup(t), dedup.MessageID("evt_1")
	_, err := schema.Up(t.Context(), b.pool, b.name, 32)
	require.NoError(t, err)
	b.exec(t, `INSERT INTO semel.dead_letters (consumer_id, message_id, fingerprint, reason, redacted_at)
		VALUES (1, semel.message_id('evt_1'), 1, 'mismatch', now()), (1, semel.message_id('evt_1'), 2, 'mismatch', NULL)`)
	for step, id := range map[string]dedup.ID{"first": first, "redacted": deadletters.MismatchID(first, 1), "open": deadletters.MismatchID(first, 2)} {
		b.exec(t, fmt.Sprintf(`INSERT INTO semel.calls (consumer_id, message_id, step, idempotency_key, state, error_body, error_body_at)
			VALUES (1, '%s', '%s', '%[2]s', 3, 'body', now())`, uuid.UUID(id), step))
	}

	b.up(t)

	require.Equal(t, "first open", query[string](t, b, `SELECT string_agg(step, ' ' ORDER BY step) FROM semel.calls WHERE error_body IS NOT NULL`))
}

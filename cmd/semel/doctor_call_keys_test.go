package main_test

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Two tenants set the timer collect:1. One customer was recorded as charged without paying.
func TestDoctor_CallKeys(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	call := func(db *pgtest.DB, first, last int) {
		valueOf(t, db, fmt.Sprintf(`
			WITH named AS (INSERT INTO %[1]s.consumers (id, name) VALUES (1, 'billing') ON CONFLICT DO NOTHING)
			INSERT INTO %[1]s.calls (consumer_id, message_id, message_text, step, idempotency_key, state, created_at)
			SELECT 1, semel.message_id('collect:' || n), 'collect:' || n, 'charge', 'key-' || n, 2, clock_timestamp()
			FROM generate_series(%d, %d) AS n`, db.Schema, first, last))
	}
	clashes := func(db *pgtest.DB, args ...string) string {
		return regexp.MustCompile(`the same idempotency key for .*?"collect:\d+"`).FindString(unwrapped(doctor(t, db, nil, args...).stdout))
	}
	first := cloneOf(t, nil)
	require.Zero(t, semel(t, first.URL, "migrate", "up").code)
	call(first, 1, 3)
	second := cloneOf(t, first)
	require.Empty(t, clashes(first, "-other-database", second.URL), "calls from before the split")

	call(first, 4, 4)
	call(second, 4, 10_000) // ten times the sample
	require.Contains(t, clashes(first, "-other-database", second.URL), `1 recent call, such as that of message "collect:4"`)
	require.Empty(t, clashes(first))

	tenant := &pgtest.DB{URL: first.URL, Schema: "club"}
	mustRun(t, tenant, "migrate", "up")
	call(tenant, 1, 2)
	require.Contains(t, clashes(tenant), "2 recent calls")
}

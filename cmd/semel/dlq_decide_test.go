package main_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

func TestDLQ_DryRunPredictsTheResult(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, command := range []string{"replay", "replay -reopen", "discard", "assign -to ann"} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()

			s := newShop(t)
			s.exec(t, `INSERT INTO dead_letters (consumer_id, message_id, reason, state, redacted_at, resolved_at)
				SELECT 1, gen_random_uuid(), 'exhausted', state, at, CASE WHEN state IN ('resolved', 'discarded') THEN now() END
				FROM unnest('{discarded,open,open,replaying,resolved}'::text[]) AS state, unnest(ARRAY[now(), NULL]) AS at ORDER BY at DESC, state`)
			mustRun(t, s.db, "dlq", "replay", "2", "-yes")
			dry := s.semel(t, "dlq", "replay", "1")
			require.Equal(t, "would leave unchanged:\n1 is discarded: semel dlq replay -reopen 1 makes it a new message\n", dry.stdout)
			require.Contains(t, dry.stderr, "-yes would change nothing")
			require.Regexp(t, `(?s)would replay 1 dead letter,.*would leave 1 unchanged`, s.semel(t, "dlq", "replay", "-reason", "exhausted", "-limit", "2").stdout)
			args := strings.Fields("dlq " + command + " 1 2 3 4 5 6 7 8 9 10 -json")

			var predicted, done []map[string]any
			require.NoError(t, json.Unmarshal([]byte(s.semel(t, args...).stdout), &predicted))
			require.NoError(t, json.Unmarshal([]byte(s.semel(t, append(args, "-yes")...).stdout), &done))

			require.Len(t, done, 10)
			for i := range done {
				require.Equal(t, done[i]["changed"], predicted[i]["would_change"], predicted[i])
			}
		})
	}
}

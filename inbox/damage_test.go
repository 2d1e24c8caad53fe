package inbox_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// An operator edited rows manually. Usable rows are handled. The others are
// postponed with a reason: they are kept, block no other row, and cause no busy
// loop.
func TestWork_DamagedRows(t *testing.T) {
	t.Parallel()

	const handled, left, never = "handled", "postponed", "never due"
	tests := []struct {
		name   string
		damage string // SET clause
		want   string
		says   string // Damage in List, also after the run if the row remains
	}{
		{name: "attempts", damage: `attempts = -5`, want: handled, says: "attempts is -5"},
		{name: "payload", damage: `payload = NULL`, want: handled}, // a tombstone
		{name: "values", damage: `header_names = ARRAY['a', 'b'], header_values = ARRAY['v'::bytea]`, want: handled, says: "it has 2 names and 1 values of headers"},
		{name: "no-values", damage: `header_names = ARRAY['a'], header_values = NULL`, want: handled, says: "it has 1 names and 0 values of headers"},
		{name: "nameless", damage: `header_names = ARRAY['a', NULL], header_values = ARRAY['v'::bytea, 'w']`, want: handled, says: "a header has no name"},
		{name: "no-list", damage: `header_names = ARRAY[['a'], ['b']], header_values = ARRAY['v'::bytea, 'w']`, want: handled, says: "its headers are no lists"},
		{name: "no-letter", damage: `dead_letter_id = 999`, want: left, says: "there is no dead letter 999"},
		{name: "no-type", damage: `message_type = NULL`, want: handled},
		{name: "errors", damage: `errors = ARRAY['x', NULL]`, want: handled},
		{name: "letterless", damage: `parked_at = clock_timestamp(), ready_at = NULL`, want: never, says: "it is parked without a dead letter"},
	}
	b := setup(t)
	log := &lines{}
	process := func() *inbox.Inbox {
		return b.inboxOn(t, b.NewPool(t, 5), "shipping", effect, inbox.Config{Ordering: inbox.Strict, Logger: slog.New(slog.NewTextHandler(log, nil))})
	}
	in := process()
	put := func(id string) {
		outcome, err := in.Store(t.Context(), &handler.Message{ID: id, Type: "order.paid", Key: []byte(id), Payload: []byte("1")})
		require.NoError(t, err)
		require.Equal(t, handler.Stored, outcome)
	}
	for _, tt := range tests {
		put("before-" + tt.name)
		put(tt.name)
		b.exec(t, `UPDATE inbox_messages SET `+tt.damage+` WHERE message_id = message_id($1)`, tt.name)
	}
	put("last")
	store := inbox.NewStore(b.Schema)
	damageOf := func(id string) string {
		w, err := store.Load(t.Context(), b.Pool, "shipping", id)
		require.NoError(t, err)
		records, err := store.List(t.Context(), b.Pool, inbox.Filter{Key: []byte(id)})
		require.NoError(t, err)
		require.Len(t, records, 1)
		require.Subset(t, w.Damage, records[0].Damage)
		return strings.Join(records[0].Damage, "; ")
	}
	stays := 0
	for _, tt := range tests {
		require.Equal(t, tt.says, damageOf(tt.name), tt.name)
		if tt.want != handled {
			stays++
		}
	}
	_, err := store.Status(t.Context(), b.Pool)
	require.NoError(t, err)

	works(t, in)
	works(t, process())
	require.Eventually(t, func() bool { return b.inboxRows(t) == stays }, deadline, tick, "a damaged row blocks other rows")
	require.Equal(t, 1, b.effects(t, "last"))
	for _, tt := range tests {
		require.Equal(t, 1, b.effects(t, "before-"+tt.name), tt.name)
		if tt.want == handled {
			require.Equal(t, 1, b.effects(t, tt.name), tt.name)
			continue
		}
		require.Zero(t, b.effects(t, tt.name), tt.name)
		require.Equal(t, tt.says, damageOf(tt.name), tt.name)
		if tt.want == left {
			require.Eventually(t, func() bool {
				return b.count(t, `SELECT count(*) FROM inbox_messages WHERE message_id = message_id($1)
					AND ready_at > clock_timestamp() + interval '5 minutes' AND lease_owner IS NULL AND cardinality(errors) > 0`, tt.name) == 1
			}, deadline, tick, "the row is postponed: %s", tt.name)
		}
	}
	require.Equal(t, len(tests)+1+len(tests)-stays, b.count(t, `SELECT count(*) FROM effects`))
	require.Zero(t, log.count("inbox poll failed"))

	// Repaired rows are handled.
	b.exec(t, `UPDATE inbox_messages SET header_names = ARRAY['a', 'b'], header_values = ARRAY['v'::bytea, 'w'], dead_letter_id = NULL, parked_at = NULL`)
	for _, tt := range tests {
		if tt.want != handled {
			b.exec(t, `UPDATE inbox_messages SET ready_at = coalesce(ready_at, '9999-01-01Z') WHERE message_id = message_id($1)`, tt.name)
			results, err := store.RunNow(t.Context(), b.Pool, "shipping", tt.name)
			require.NoError(t, err)
			require.True(t, results[0].Changed, "%s is %s", tt.name, results[0].State)
		}
	}
	require.Eventually(t, func() bool { return b.inboxRows(t) == 0 }, deadline, tick)
	require.Equal(t, 2*len(tests)+1, b.count(t, `SELECT count(*) FROM effects`))
	require.Empty(t, b.letters(t))
}

package calls_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// The key is a hash formatted as a UUID, which every provider accepts. It does
// not leak the message id into the provider's logs.
func TestKey(t *testing.T) {
	t.Parallel()

	b := setup(t)
	form := regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}-8[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`)
	seen := map[string]bool{}
	for _, id := range []string{"evt_1", "DE89370400440532013000", "8f14e45f-ceea-467f-9b3a-2d1c0e6f7a11", "Zoë <zoe@example.org>", strings.Repeat("x", 255)} {
		b.msg = &handler.Message{ID: id}
		var again string
		for range 2 {
			_, err := b.doWith(t, func(_ context.Context, key string) ([]byte, error) {
				require.Regexp(t, form, key)
				require.NotContains(t, key, id)
				require.NotContains(t, key, strings.ReplaceAll(id, "-", ""))
				require.True(t, again == "" || again == key)
				again = key
				return nil, errReset
			}, calls.Options{KeyTTL: hour})
			require.ErrorIs(t, err, errReset)
		}
		require.False(t, seen[again])
		seen[again] = true
	}
}

// A change to the key derivation could repeat calls that are in progress.
func TestKey_NeverChanges(t *testing.T) {
	t.Parallel()

	b := setup(t)
	_, err := b.do(t, calls.Options{KeyTTL: hour})
	require.NoError(t, err)
	require.Equal(t, []string{"0854ba94-5d0c-8dff-8984-8156e7a83396"}, b.provider.requests())
}

// The last release has begun a call with the zero options, and has stored this row. The upgraded program
// states a KeyTTL, and finishes the call under the stored key.
func TestKey_OfAnEarlierRelease(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `INSERT INTO calls (consumer_id, message_id, message_text, step, state, epoch, generation, attempts, idempotency_key, sent_first_at, deadline, error)
		VALUES (consumer_id($1), message_id($2), $2, $3, 1, 1, 1, 1, 'stored-key', now() - interval '10 minutes', now() - interval '585 seconds', 'EOF')`,
		consumer, b.msg.ID, step)

	_, err := b.do(t, calls.Options{KeyTTL: hour})

	require.NoError(t, err)
	require.Equal(t, []string{"stored-key"}, b.provider.requests())
}

// A custom key is fixed for its generation, even if a deployment changes
// Options.Key.
func TestKey_Custom(t *testing.T) {
	t.Parallel()

	b := setup(t)
	derive := func(prefix string) calls.Options {
		return calls.Options{KeyTTL: hour, Key: func(c calls.Call) string {
			require.Empty(t, c.Key)
			return fmt.Sprintf("%s-%s-%s-%d", prefix, c.Consumer, c.Message, c.Generation)
		}}
	}
	b.provider.fails = []error{errReset, handler.Permanent(errReset)}

	_, _ = b.do(t, derive("old"))
	_, _ = b.do(t, derive("new"))
	b.age(t, callTime)
	b.resolve(t, callstore.Resolution{Decision: callstore.NotDone})
	_, _ = b.do(t, derive("new"))

	require.Equal(t, []string{"old-billing-evt_1-1", "old-billing-evt_1-1", "new-billing-evt_1-2"}, b.provider.requests())
}

package repair_test

import (
	"context"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/release"
	"github.com/semel-go/semel/story"
)

// call handles a message at its first attempt. It makes a call with the given result.
func (b *eraseBundle) call(t *testing.T, id, key, result string) {
	t.Helper()
	ledger := must(calls.New(b.Pool, calls.Config{Schema: b.Schema}))
	in := b.Inbox(t, inboxkit.Effect, inbox.Config{Activity: inbox.ActivityOff, Prepare: func(ctx context.Context, msg *handler.Message) error {
		_, err := ledger.Do(ctx, msg, "charge", func(context.Context, string) ([]byte, error) { return []byte(result), nil }, calls.Options{})
		return err
	}})
	inboxkit.RequireOutcome(t, in, inboxkit.Keyed(id, key), handler.Processed)
}

func (b *eraseBundle) results(t *testing.T) string {
	t.Helper()
	return b.text(t, `SELECT string_agg(as_text(result), ' ' ORDER BY message_text) FROM calls`)
}

// A message succeeded at once, so no row had its key. The erasure of that key was complete, and the address stayed in a call's result.
func TestErase_CallsOfAKey(t *testing.T) {
	t.Parallel()

	b := setupErase(t)
	b.call(t, "m1", "cus_1", "ann@example.com")
	b.call(t, "m2", "cus_2", "bob@example.com")
	b.call(t, "m3", "", "keyless")
	found := func() []story.Message {
		return must(story.NewStore(b.Schema).Find(t.Context(), b.Pool, "cus_1")).Messages
	}
	require.Len(t, found(), 1)

	require.True(t, b.erase(t).Complete)

	require.Equal(t, "bob@example.com keyless", b.results(t))
	require.Empty(t, found(), "the key's hash is erased too")
}

// A process of release schema28 records no key. Its results keep an erasure incomplete until that has a text.
func TestUpgrade_ErasureOfCallsWithoutKeys(t *testing.T) {
	t.Parallel()

	binary := release.Schema28.Build(t, "testdata/call/main.go")
	b := setupErase(t)
	b.call(t, "m1", "cus_1", "ann@example.com")
	b.call(t, "m2", "cus_2", "bob@example.com")
	out, err := exec.CommandContext(t.Context(), binary, b.URL, b.Schema, "m3", "cus_1", "ann@example.com").CombinedOutput()
	require.NoError(t, err, string(out))

	byKey := b.erase(t)
	require.False(t, byKey.Complete)
	require.Equal(t, []string{"calls 1"}, counts(byKey.Unsearched))

	b.request.Texts = []string{"ann@example.com"}
	require.True(t, b.erase(t).Complete)
	require.Equal(t, "bob@example.com", b.results(t))

	b.request.Texts = nil
	require.True(t, b.erase(t).Complete, "a blank result needs no key")
}

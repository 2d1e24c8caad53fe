package calls_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/internal/testkit"
)

func setupWarnings(t *testing.T) (b *testBundle, count func() int) {
	t.Helper()
	log := &testkit.Log{}
	b = setup(t, func(cfg *calls.Config) { cfg.Logger = log.Logger(slog.LevelWarn) })
	return b, func() int { return len(log.Lines("idempotency key in no header", "in the body")) }
}

// A function forgets to send its key, and its answer is lost. The repeat does the work twice, so the ledger warns.
func TestDo_WarnsOfAForgottenKey(t *testing.T) {
	t.Parallel()

	send := sending(t, false)
	post := func(header func(key string) string, err error) calls.Func {
		return func(ctx context.Context, key string) ([]byte, error) {
			send(ctx, http.MethodPost, header(key))
			return nil, err
		}
	}
	none := func(string) string { return "" }
	tests := []struct {
		name string
		call calls.Func
		opts calls.Options
		want int
	}{
		{name: "Forgotten", call: post(none, errReset), want: 1},
		{name: "ForgottenAndAnswered", call: post(none, nil), want: 1},
		{name: "AnotherKey", call: post(func(string) string { return "random" }, errReset), want: 1},
		{name: "Sent", call: post(func(key string) string { return key }, errReset)},
		{name: "InsideAValue", call: post(func(key string) string { return "shop-" + key }, errReset)},
		{name: "ProviderWithoutKeys", call: post(none, errReset), opts: calls.Options{KeyTTL: -1}},
		{name: "TokenBeforeAnOpenBreaker", call: post(none, unsent{errReset})},
		{name: "OtherProtocol", call: func(context.Context, string) ([]byte, error) { return nil, errReset }},
		{name: "FailedLookup", call: func(ctx context.Context, _ string) ([]byte, error) {
			send(ctx, http.MethodGet, "")
			return nil, errReset
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, warnings := setupWarnings(t)

			for range 2 {
				_, _ = b.doWith(t, tt.call, tt.opts)
			}

			require.Equal(t, tt.want, warnings())
		})
	}
}

// A key inside a header's value silences the warning. It is no keyed request, so a rejection after it has sent nothing.
func TestDo_KeyInsideAValueIsNotCounted(t *testing.T) {
	t.Parallel()

	b, send := setup(t), sending(t, false)

	_, _ = b.doWith(t, func(ctx context.Context, key string) ([]byte, error) {
		send(ctx, http.MethodPost, "token-for-"+key)
		return nil, unsent{errReset}
	}, calls.Options{})

	require.Equal(t, "ready", b.row(t).State)
}

// A program makes up a step's name for each message. The warnings, and their memory, must end.
func TestDo_WarningsAreBounded(t *testing.T) {
	t.Parallel()

	b, warnings := setupWarnings(t)
	send := sending(t, false)

	for i := range 110 {
		_, err := b.ledger.Do(b.context(t.Context()), b.msg, fmt.Sprint("step-", i), func(ctx context.Context, _ string) ([]byte, error) {
			send(ctx, http.MethodPost, "")
			return nil, nil
		}, calls.Options{})
		require.NoError(t, err)
	}

	require.Equal(t, 100, warnings())
}

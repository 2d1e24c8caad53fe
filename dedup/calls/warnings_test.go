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
	return b, func() int { return len(log.Lines("idempotency key not found in any request header", "KeyInBody")) }
}

// A function forgets to send its key, and succeeds. A crash would have repeated that call, so the ledger warns.
func TestDo_WarnsOfAForgottenKey(t *testing.T) {
	t.Parallel()

	send := sending(t, false)
	request := func(method string, header func(key string) string) calls.Func {
		return func(ctx context.Context, key string) ([]byte, error) {
			send(ctx, method, header(key))
			return nil, nil
		}
	}
	none, keyed := func(string) string { return "" }, calls.Options{KeyTTL: hour}
	tests := []struct {
		name string
		call calls.Func
		opts calls.Options
		want int
	}{
		{name: "Forgotten", call: request("POST", none), opts: keyed, want: 1},
		{name: "AnotherKey", call: request("POST", func(string) string { return "random" }), opts: keyed, want: 1},
		{name: "Sent", call: request("POST", func(key string) string { return key }), opts: keyed},
		{name: "InsideAValue", call: request("POST", func(key string) string { return "shop-" + key }), opts: keyed},
		{name: "InTheBody", call: request("POST", none), opts: calls.Options{KeyTTL: hour, KeyInBody: true}},
		{name: "ProviderWithoutKeys", call: request("POST", none), opts: calls.Options{KeyTTL: calls.NoKeys}},
		{name: "OtherProtocol", call: func(context.Context, string) ([]byte, error) { return nil, nil }, opts: keyed},
		{name: "Lookup", call: request("GET", none), opts: keyed},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, warnings := setupWarnings(t)

			for _, b.msg.ID = range []string{"evt_1", "evt_2"} {
				_, err := b.doWith(t, tt.call, tt.opts)
				require.NoError(t, err)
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
	}, calls.Options{KeyTTL: hour})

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
		}, calls.Options{KeyTTL: hour})
		require.NoError(t, err)
	}

	require.Equal(t, 100, warnings())
}

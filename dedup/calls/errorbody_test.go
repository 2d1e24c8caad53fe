package calls_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/tables/deadletters"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/services"
)

const expiredVAT = "VAT number has expired"

func (b *testBundle) errorBody(t *testing.T, codec handler.Codec) callstore.ErrorBody {
	t.Helper()
	r, err := callstore.New(b.Schema).WithCodec(codec).Load(t.Context(), b.Pool, b.ref())
	require.NoError(t, err)
	return r.ErrorBody
}

func TestErrorBody_FollowsTheLastAnswer(t *testing.T) {
	t.Parallel()

	b := setup(t)
	after := func(call calls.Func) string {
		_, _ = b.doWith(t, call, calls.Options{KeyTTL: hour})
		body := b.errorBody(t, nil)
		require.Equal(t, body.Bytes == nil, body.At.IsZero())
		return string(body.Bytes)
	}
	failing := func(err error) calls.Func {
		return func(context.Context, string) ([]byte, error) { return nil, err }
	}

	require.Equal(t, "first", after(answering(t, "", "first", 502)))
	require.Equal(t, "first", after(failing(errReset)), "no answer replaces it")
	require.Empty(t, after(answering(t, "", "", 502)))
	require.Len(t, after(failing(&httpbreaker.StatusError{StatusCode: 502, Body: make([]byte, 1<<20)})), 4096)
	require.Empty(t, after(b.provider.call), "the call is done")
}

// The views show invalid UTF-8 as a hex dump. So the limit must not split a character of a long reason.
func TestErrorBody_CutLeavesText(t *testing.T) {
	t.Parallel()

	b := setup(t)
	for body, want := range map[string]string{
		"ab" + strings.Repeat("€", 2000): "ab" + strings.Repeat("€", 1364),
		"a" + strings.Repeat("€", 2000):  "a" + strings.Repeat("€", 1365),
		"short \xe2":                     "short \xe2",
	} {
		_, _ = b.doWith(t, answering(t, "", body, 422), calls.Options{KeyTTL: hour})

		require.Equal(t, want, string(b.errorBody(t, nil).Bytes))
	}
}

// A refused repeat goes to an operator, who confirms it without a result. The body must not become that result.
func TestErrorBody_IsNoResult(t *testing.T) {
	t.Parallel()

	b, send := setup(t), answering(t, "", expiredVAT, 502, 422)
	for range 2 {
		_, _ = b.doWith(t, send, calls.Options{KeyTTL: hour})
	}
	require.Equal(t, "unknown", b.row(t).State)
	require.Equal(t, expiredVAT, string(b.errorBody(t, nil).Bytes))
	b.age(t, time.Minute)

	_, err := callstore.New(b.Schema).Resolve(t.Context(), b.Pool, callstore.Resolution{Decision: callstore.WasDone}, b.ref())

	require.NoError(t, err)
	result, err := b.result(t)
	require.NoError(t, err)
	require.Nil(t, result)
	require.Zero(t, b.errorBody(t, nil))
}

func TestErrorBody_Codec(t *testing.T) {
	t.Parallel()

	var log testkit.Log
	keys := codectest.New("key-1")
	b := setup(t, func(c *calls.Config) { c.Codec, c.Logger = keys, log.Logger(slog.LevelDebug) })
	send := answering(t, "", expiredVAT, 422)

	_, err := b.doWith(t, send, calls.Options{KeyTTL: hour})

	require.NotContains(t, err.Error(), expiredVAT)
	require.Empty(t, codectest.TablesWith(t, b.Pool, b.Schema, expiredVAT))
	require.Equal(t, expiredVAT, string(b.errorBody(t, keys).Bytes))
	require.True(t, b.errorBody(t, nil).Encoded)

	keys.Fail(errors.New("the key service is unavailable"))
	require.True(t, b.errorBody(t, keys).Encoded, "an operator can still load the call")
	_, err = b.doWith(t, send, calls.Options{KeyTTL: hour})
	require.True(t, handler.IsPermanent(err))
	require.Equal(t, "failed", b.row(t).State)
	require.Zero(t, b.errorBody(t, nil))
	require.True(t, log.Has("could not store the provider's error response body"))
	require.NotContains(t, log.String(), expiredVAT)
}

func TestErrorBody_EndsWithItsLetter(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name     string
		reason   dlq.Reason
		purge    dlqstore.PurgeConfig
		wantKept bool
	}{
		{name: "Redacted", reason: dlq.Permanent, purge: dlqstore.PurgeConfig{RedactAfter: time.Hour}},
		{name: "Deleted", reason: dlq.Permanent, purge: dlqstore.PurgeConfig{MaxAge: time.Hour}},
		{name: "MismatchRedacted", reason: dlq.Mismatch, purge: dlqstore.PurgeConfig{RedactAfter: time.Hour}, wantKept: true},
		{name: "MismatchDeleted", reason: dlq.Mismatch, purge: dlqstore.PurgeConfig{MaxAge: time.Hour}, wantKept: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, send := setup(t), answering(t, "", expiredVAT, 422)
			for _, id := range []string{"neighbour", "evt_1"} {
				b.msg = &handler.Message{ID: id}
				_, _ = b.doWith(t, send, calls.Options{KeyTTL: hour})
			}
			b.exec(t, `INSERT INTO dead_letters (consumer_id, message_id, fingerprint, reason, state, resolved_at)
				VALUES (consumer_id($1), message_id('evt_1'), 1, $2, 'discarded', now() - interval '1 day')`, consumer, string(tt.reason))
			// The replay of a mismatch has made the same call, under an id of its own.
			ofMismatch := deadletters.MismatchID(dedup.MessageID("evt_1"), 1)
			b.exec(t, `INSERT INTO calls SELECT (jsonb_populate_record(c, jsonb_build_object('message_id', $1::uuid, 'idempotency_key', 'other'))).*
				FROM calls AS c WHERE message_id = message_id('evt_1')`, ofMismatch)

			purged, err := dlqstore.New(b.Schema).Purge(t.Context(), b.Pool, tt.purge)

			require.NoError(t, err)
			require.EqualValues(t, 1, purged.Deleted+purged.Redacted)
			require.Equal(t, tt.wantKept, strings.Contains(string(b.errorBody(t, nil).Bytes), expiredVAT))
			var isKept bool
			require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT error_body IS NOT NULL FROM calls WHERE message_id = $1`, ofMismatch).Scan(&isKept))
			require.Equal(t, tt.reason != dlq.Mismatch, isKept, "the body of the mismatch's own call")
			b.msg = &handler.Message{ID: "neighbour"}
			require.NotZero(t, b.errorBody(t, nil))
		})
	}
}

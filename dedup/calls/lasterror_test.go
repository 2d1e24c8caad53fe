package calls_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
)

func (b *testBundle) recordedError(t *testing.T) string {
	t.Helper()
	r, err := b.store().Load(t.Context(), b.Pool, b.ref())
	require.NoError(t, err)
	return r.Error
}

// A call without keys failed. The reason for not repeating it replaced the provider's error.
func TestLastError_Kept(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const noKey, unclear = "the provider has no idempotency keys", "the provider's response is inconclusive"
	errLookup, open := errors.New("lookup is unavailable"), &breaker.OpenError{Breaker: breaker.New("provider", breaker.Config{})}
	failing := func(err error) calls.Options {
		return calls.Options{KeyTTL: calls.NoKeys, WasItDone: (&lookup{err: err}).ask}
	}
	tests := []struct {
		name  string
		o     calls.Options
		fails []error
		want  string
	}{
		{name: "NoKeys", o: calls.Options{KeyTTL: calls.NoKeys}, fails: []error{errReset}, want: noKey},
		{name: "KeyExpired", o: calls.Options{KeyTTL: hour}, fails: []error{errReset}, want: "may have forgotten the idempotency key"},
		{name: "InProgress", o: calls.Options{KeyTTL: calls.NoKeys}, fails: []error{handler.InFlight(errReset)}, want: noKey},
		{name: "LeftToAnOperator", o: calls.Options{KeyTTL: calls.NoKeys}, fails: []error{errors.Join(handler.ErrCallUnknown, errReset)}, want: noKey},
		{name: "AnswerUnclear", o: failing(nil), fails: []error{errReset}, want: unclear},
		{name: "QuestionFails", o: failing(errLookup), fails: []error{errReset}, want: errLookup.Error()},
		{name: "LongQuestionFails", o: failing(errors.New(strings.Repeat("x", 3000))), fails: []error{errReset}, want: "xxx"},
		{name: "RepeatNotSent", o: calls.Options{KeyTTL: 24 * hour}, fails: []error{errReset, open, open, open}, want: open.Error()},
		{
			name: "QuestionFailsAfterRefusal", o: calls.Options{KeyTTL: 24 * hour, WasItDone: (&lookup{err: errLookup}).ask}, want: errLookup.Error(),
			fails: []error{errors.New("timeout"), handler.Permanent(errReset), handler.Permanent(errReset), handler.Permanent(errReset)},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.provider.fails = tt.fails
			_, err := b.do(t, tt.o)
			require.Error(t, err)

			for range 3 { // neither text may be lost or doubled by further tries
				b.age(t, hour)
				_, err = b.do(t, tt.o)

				require.ErrorContains(t, err, tt.want)
				require.ErrorContains(t, err, errReset.Error())
				recorded := b.recordedError(t)
				require.Contains(t, recorded, tt.want)
				require.Equal(t, 1, strings.Count(recorded, errReset.Error()), recorded)
				require.Less(t, len(recorded), 600, "the page shows no more")
			}
		})
	}
}

// The refusal of an earlier key says nothing about a later one. An operator could take it as proof that nothing was done.
func TestLastError_NotOfAnEarlierKey(t *testing.T) {
	t.Parallel()

	b, o := setup(t), calls.Options{KeyTTL: calls.NoKeys}
	b.provider.fails = []error{handler.Permanent(errReset)}
	_, err := b.do(t, o)
	require.ErrorIs(t, err, errReset)
	b.provider.before = func() { panic("in the call") }
	require.Panics(t, func() { _, _ = b.do(t, o) })
	b.age(t, hour)

	_, err = b.do(t, o)

	require.ErrorIs(t, err, handler.ErrCallUnknown)
	require.Regexp(t, `is not set; last error of the call: none was recorded, probably because the process died during the call$`, b.recordedError(t))
}

func TestLastError_InDeadLetter(t *testing.T) {
	t.Parallel()

	b, o := setupEngine(t), calls.Options{KeyTTL: calls.NoKeys}
	b.lost(t, o)

	outcome, err := b.consumer(t, o).Process(t.Context(), b.msg)

	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	letters, err := dlq.NewStore(b.Schema).List(t.Context(), b.Pool, dlq.Filter{Reason: dlq.CallUnknown})
	require.NoError(t, err)
	require.Len(t, letters, 1)
	require.Regexp(t, `has no idempotency keys.*last error of the call: connection reset by peer$`, letters[0].Errors[0])
}

package calls_test

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The row of a call with an unknown outcome is edited manually. The provider
// may have forgotten the key, so a repeat could charge twice. The ledger must
// ask the provider or an operator.
func TestManualEdit_NoBlindRepeat(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, change := range []string{
		`sent_first_at = '9999-01-01Z'`,
		`sent_first_at = '1000-01-01Z'`,
		`sent_first_at = NULL`,
		`idempotency_key = ''`,
		`attempts = -1, sent_first_at = sent_first_at - interval '2 days'`,
		`state = 4, sent_first_at = NULL`,
		`state = 4, sent_first_at = '9999-01-01Z'`,
	} {
		t.Run(change, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.lost(t, calls.Options{KeyTTL: hour})
			b.age(t, callTime)
			b.exec(t, `UPDATE calls SET `+change)

			l := &lookup{err: errReset}
			_, err := b.do(t, calls.Options{KeyTTL: hour, WasItDone: l.ask})
			require.ErrorIs(t, err, errReset)
			require.Len(t, l.asked, 1)
			l.err = nil // the provider cannot tell
			_, err = b.do(t, calls.Options{KeyTTL: hour, WasItDone: l.ask})
			require.ErrorIs(t, err, handler.ErrCallUnknown)
			_, err = b.do(t, calls.Options{KeyTTL: hour})
			require.ErrorIs(t, err, handler.ErrCallUnknown)
			require.Len(t, b.provider.requests(), 1)
			records, err := b.store().List(t.Context(), b.Pool, callstore.Filter{Open: true})
			require.NoError(t, err)
			require.Len(t, records, 1)
		})
	}
}

// After such an edit, AskFirst still waits for the deadline before it asks.
func TestManualEdit_AskFirst(t *testing.T) {
	t.Parallel()

	for _, change := range []string{`sent_first_at = '9999-01-01Z'`, `sent_first_at = '1000-01-02Z'`, `sent_first_at = NULL`} {
		t.Run(change, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			l := &lookup{answer: calls.No}
			o := calls.Options{AskFirst: true, WasItDone: l.ask}
			b.lost(t, o)
			b.exec(t, `UPDATE calls SET `+change)

			_, err := b.do(t, o)

			require.ErrorIs(t, err, calls.ErrInProgress)
			require.Len(t, l.asked, 1)
			b.age(t, callTime)
			l.answer = calls.Unclear
			_, err = b.do(t, o)
			require.ErrorIs(t, err, handler.ErrCallUnknown)
			require.Len(t, b.provider.requests(), 1)
		})
	}
}

// A distant deadline never passes, so the provider is not asked. An operator
// can list and resolve the call.
func TestManualEdit_DistantDeadline(t *testing.T) {
	t.Parallel()

	for _, deadline := range []string{"9999-01-01Z", "2500-01-01Z"} {
		t.Run(deadline, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			l := &lookup{answer: calls.No}
			o := calls.Options{KeyTTL: calls.NoKeys, WasItDone: l.ask}
			b.lost(t, o)
			b.exec(t, `UPDATE calls SET deadline = $1::text::timestamptz`, deadline)

			for range 2 { // the release must preserve the deadline
				_, err := b.do(t, o)
				require.ErrorIs(t, err, calls.ErrInProgress)
			}
			require.Empty(t, l.asked)
			records, err := b.store().List(t.Context(), b.Pool, callstore.Filter{Open: true})
			require.NoError(t, err)
			require.Len(t, records, 1)
			require.True(t, records[0].UnderWay)
			require.GreaterOrEqual(t, records[0].Deadline.Year(), 2499)

			require.Len(t, b.resolve(t, callstore.Resolution{Decision: callstore.NotDone}), 1)
			_, err = b.do(t, o)
			require.NoError(t, err)
			require.Len(t, b.provider.requests(), 2)
		})
	}
}

// A distant lease blocks all workers. An operator can list the call, and
// resolve it after its deadline.
func TestManualEdit_DistantLease(t *testing.T) {
	t.Parallel()

	for _, until := range []string{"9999-01-01Z", "2500-01-01Z"} {
		t.Run(until, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.lost(t, calls.Options{KeyTTL: hour})
			b.exec(t, `UPDATE calls SET lease_until = $1::text::timestamptz, created_at = '1000-01-01Z'`, until)

			_, err := b.do(t, calls.Options{KeyTTL: hour})
			require.ErrorIs(t, err, calls.ErrInProgress)
			records, err := b.store().List(t.Context(), b.Pool, callstore.Filter{Open: true})
			require.NoError(t, err)
			require.Len(t, records, 1)
			require.True(t, records[0].UnderWay)
			require.GreaterOrEqual(t, records[0].LeaseUntil.Year(), 2499)
			require.False(t, records[0].CreatedAt.IsZero())
			_, err = b.store().Load(t.Context(), b.Pool, b.ref())
			require.NoError(t, err)

			require.Empty(t, b.resolve(t, callstore.Resolution{Decision: callstore.Retry}), "its last attempt may be in progress")
			b.exec(t, `UPDATE calls SET deadline = deadline - $1::interval`, callTime)
			require.Len(t, b.resolve(t, callstore.Resolution{Decision: callstore.Retry}), 1)
			_, err = b.do(t, calls.Options{KeyTTL: hour})
			require.NoError(t, err)
		})
	}
}

// Counters must not overflow. A failing statement would count as an outage and
// block all messages of the consumer.
func TestManualEdit_ExtremeCounters(t *testing.T) {
	t.Parallel()

	for _, change := range []string{
		`attempts = 2147483647`, `attempts = -2147483648`,
		`generation = 2147483647`, `generation = -2147483648`,
	} {
		t.Run(change, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.lost(t, calls.Options{KeyTTL: hour})
			b.exec(t, `UPDATE calls SET `+change)

			_, err := b.do(t, calls.Options{KeyTTL: hour})

			require.NoError(t, err)
			keys := b.provider.requests()
			require.Len(t, keys, 2)
			require.Equal(t, keys[0], keys[1])
		})
	}
	t.Run("NoFurtherGeneration", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		b.provider.fails = []error{handler.Permanent(errReset)}
		_, err := b.do(t, calls.Options{KeyTTL: hour})
		require.ErrorIs(t, err, errReset)
		b.exec(t, `UPDATE calls SET generation = $1`, math.MaxInt32)

		_, err = b.do(t, calls.Options{KeyTTL: hour})

		require.True(t, handler.IsPermanent(err))
		require.Len(t, b.provider.requests(), 1)
		require.False(t, b.row(t).Held)
	})
}

package calls_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/testkit/services"
)

// lookup is a fake WasItDone that records its calls.
type lookup struct {
	asked  []calls.Call
	result []byte
	answer calls.Answer
	err    error
}

func (l *lookup) ask(_ context.Context, c calls.Call) ([]byte, calls.Answer, error) {
	l.asked = append(l.asked, c)
	return l.result, l.answer, l.err
}

const (
	callTime = 15 * time.Second // timeout and grace
	hour     = time.Hour
)

// lost makes a call whose answer is lost.
func (b *testBundle) lost(t *testing.T, o calls.Options) {
	t.Helper()
	b.provider.fails = []error{errReset}
	_, err := b.do(t, o)
	require.ErrorIs(t, err, errReset)
}

// A key is reused only if the request must arrive before the key expires.
func TestUnknown_KeyIsRemembered(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name  string
		after time.Duration
		ttl   time.Duration
		again bool
	}{
		{name: "AtOnce", ttl: hour, again: true},
		{name: "BeforeItsEnd", ttl: 24 * hour, after: 24*hour - callTime - time.Minute, again: true},
		{name: "AtItsEnd", ttl: 24 * hour, after: 24*hour - callTime, again: false},
		{name: "NoKeys", ttl: calls.NoKeys, after: callTime, again: false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			o := calls.Options{KeyTTL: tt.ttl}
			b.lost(t, o)
			b.age(t, tt.after)

			_, err := b.do(t, o)

			if tt.again {
				require.NoError(t, err)
				keys := b.provider.requests()
				require.Equal(t, keys[0], keys[1])
				return
			}
			require.ErrorIs(t, err, handler.ErrCallUnknown)
			require.True(t, handler.IsPermanent(err))
			require.Equal(t, row{State: "unknown", Generation: 1, Attempts: 1, Sent: true}, b.row(t))
			require.Len(t, b.provider.requests(), 1)
			_, err = b.do(t, o) // a replay without an operator's decision
			require.ErrorIs(t, err, handler.ErrCallUnknown)
			require.Len(t, b.provider.requests(), 1)
		})
	}
}

// A repeat does not extend the lifetime of a key.
func TestUnknown_KeyLifetimeStartsAtFirstUse(t *testing.T) {
	t.Parallel()

	b := setup(t)
	for range 3 {
		b.lost(t, calls.Options{KeyTTL: hour})
		b.age(t, 20*time.Minute)
	}

	_, err := b.do(t, calls.Options{KeyTTL: hour})

	require.ErrorIs(t, err, handler.ErrCallUnknown)
	require.Len(t, b.provider.requests(), 3)
}

func TestUnknown_WasItDone(t *testing.T) {
	t.Parallel()

	errDown := errors.New("provider is down")
	tests := []struct {
		name    string
		lookup  lookup
		want    string // the result
		wantErr error
		row     row
		effects int
	}{
		{
			name: "Yes", lookup: lookup{result: []byte("invoice 7"), answer: calls.Yes},
			want: "invoice 7", row: row{State: "done", Generation: 1, Attempts: 1, Sent: true},
		},
		{
			name: "No", lookup: lookup{answer: calls.No},
			want: "invoice 1", row: row{State: "done", Generation: 1, Attempts: 2, Sent: true}, effects: 1,
		},
		{
			name: "Unclear", lookup: lookup{answer: calls.Unclear},
			wantErr: handler.ErrCallUnknown, row: row{State: "unknown", Generation: 1, Attempts: 1, Sent: true},
		},
		{
			name: "Error", lookup: lookup{err: errDown},
			wantErr: errDown, row: row{State: "started", Generation: 1, Attempts: 1, Sent: true},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			o := calls.Options{KeyTTL: calls.NoKeys, WasItDone: tt.lookup.ask}
			b.lost(t, o)
			b.age(t, callTime)

			result, err := b.do(t, o)

			require.Equal(t, tt.row, b.row(t))
			require.Equal(t, tt.effects, b.provider.effects())
			require.Len(t, tt.lookup.asked, 1)
			asked := tt.lookup.asked[0]
			require.Equal(t, b.provider.requests()[0], asked.Key)
			require.Equal(t, [...]any{consumer, "evt_1", step, 1, 1}, [...]any{asked.Consumer, asked.Message, asked.Step, asked.Generation, asked.Attempt})
			require.False(t, asked.SentFirst.IsZero() || asked.Deadline.Before(asked.SentFirst))
			if tt.wantErr != nil {
				require.ErrorIs(t, err, tt.wantErr)
				require.Equal(t, errors.Is(tt.wantErr, handler.ErrCallUnknown), handler.IsPermanent(err))
				return
			}
			require.NoError(t, err)
			require.Equal(t, tt.want, string(result))
			result, err = b.result(t)
			require.NoError(t, err)
			require.Equal(t, tt.want, string(result))
		})
	}
}

// While the first attempt may be in progress, the provider's answer could be
// stale. The message waits instead.
func TestUnknown_NotAskedWhileInProgress(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	l := &lookup{answer: calls.No}
	o := calls.Options{KeyTTL: calls.NoKeys, WasItDone: l.ask, Timeout: 10 * time.Minute}
	b.lost(t, o)

	_, err := b.do(t, o)
	require.ErrorIs(t, err, calls.ErrInProgress)
	require.True(t, handler.IsInFlight(err))
	require.ErrorContains(t, err, "the last attempt may be in progress until")
	require.Empty(t, l.asked)
	require.Equal(t, row{State: "started", Generation: 1, Attempts: 1, Sent: true}, b.row(t))

	b.age(t, 10*time.Minute) // within the grace period
	_, err = b.do(t, o)
	require.ErrorIs(t, err, calls.ErrInProgress)
	b.age(t, 5*time.Second)
	_, err = b.do(t, o)
	require.NoError(t, err)
	require.Len(t, l.asked, 1)
	require.Len(t, b.provider.requests(), 2)
}

// If a deployment adds WasItDone, a replay uses it to resolve an Unknown call.
func TestUnknown_AskedOnReplay(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.lost(t, calls.Options{KeyTTL: calls.NoKeys})
	b.age(t, callTime)
	_, err := b.do(t, calls.Options{KeyTTL: calls.NoKeys})
	require.ErrorIs(t, err, handler.ErrCallUnknown)

	l := &lookup{answer: calls.Yes, result: []byte("invoice 7")}
	result, err := b.do(t, calls.Options{KeyTTL: calls.NoKeys, WasItDone: l.ask})

	require.NoError(t, err)
	require.Equal(t, "invoice 7", string(result))
}

func TestUnknown_ReportedByCall(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.provider.fails = []error{handler.ErrCallUnknown}
	_, err := b.do(t, calls.Options{KeyTTL: hour})
	require.ErrorIs(t, err, handler.ErrCallUnknown)
	require.True(t, handler.IsPermanent(err))
	require.Equal(t, row{State: "unknown", Generation: 1, Attempts: 1, Sent: true}, b.row(t))
}

func TestAskFirst(t *testing.T) {
	t.Parallel()

	t.Run("Absent", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		l := &lookup{answer: calls.No}
		result, err := b.do(t, calls.Options{AskFirst: true, WasItDone: l.ask})
		require.NoError(t, err)
		require.Equal(t, "invoice 1", string(result))
		require.Len(t, l.asked, 1)
		require.Zero(t, l.asked[0].Attempt)
		require.True(t, l.asked[0].SentFirst.IsZero())
		require.Equal(t, b.provider.requests()[0], l.asked[0].Key)
		require.Equal(t, row{State: "done", Generation: 1, Attempts: 1, Sent: true}, b.row(t))
	})
	t.Run("Present", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		l := &lookup{answer: calls.Yes, result: []byte("invoice 7")}
		result, err := b.do(t, calls.Options{AskFirst: true, WasItDone: l.ask})
		require.NoError(t, err)
		require.Equal(t, "invoice 7", string(result))
		require.Empty(t, b.provider.requests())
		require.Equal(t, row{State: "done", Generation: 1}, b.row(t))
	})
	t.Run("UnclearBeforeAnythingIsSent", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		_, err := b.do(t, calls.Options{AskFirst: true, WasItDone: (&lookup{}).ask})
		require.True(t, handler.IsUnavailable(err))
		require.False(t, handler.IsPermanent(err))
		require.Empty(t, b.provider.requests())
		require.Equal(t, row{State: "ready", Generation: 1}, b.row(t))
	})
	t.Run("NeverRepeatedUnasked", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		l := &lookup{answer: calls.No}
		o := calls.Options{AskFirst: true, WasItDone: l.ask}
		b.lost(t, o)
		_, err := b.do(t, o) // AskFirst applies even within KeyTTL
		require.ErrorIs(t, err, calls.ErrInProgress)
		require.Len(t, l.asked, 1)
		b.age(t, callTime)
		_, err = b.do(t, o)
		require.NoError(t, err)
		require.Len(t, l.asked, 2)
		require.Len(t, b.provider.requests(), 2)
	})
	t.Run("AfterARefusal", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		l := &lookup{answer: calls.No}
		o := calls.Options{AskFirst: true, WasItDone: l.ask}
		b.provider.fails = []error{handler.Permanent(errReset)}
		_, err := b.do(t, o)
		require.ErrorIs(t, err, errReset)
		_, err = b.do(t, o)
		require.NoError(t, err)
		require.Len(t, l.asked, 2)
		require.Equal(t, 2, l.asked[1].Generation)
		require.Equal(t, b.provider.requests()[1], l.asked[1].Key)
		require.Equal(t, row{State: "done", Generation: 2, Attempts: 2, Sent: true}, b.row(t))
	})
	// A refusal such as "already exists" may mean that the call was done. The
	// message must not get stuck then.
	t.Run("PresentAfterARefusal", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		l := &lookup{answer: calls.No}
		o := calls.Options{AskFirst: true, WasItDone: l.ask}
		b.provider.fails = []error{handler.Permanent(errReset)}
		_, err := b.do(t, o)
		require.ErrorIs(t, err, errReset)
		l.answer, l.result = calls.Yes, []byte("invoice 7")
		result, err := b.do(t, o)
		require.NoError(t, err)
		require.Equal(t, "invoice 7", string(result))
		require.Len(t, b.provider.requests(), 1)
		require.Equal(t, row{State: "done", Generation: 1, Attempts: 1, Sent: true}, b.row(t))
	})
	// The provider's Yes overrides an operator's NotDone.
	t.Run("PresentAfterADecision", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		l := &lookup{answer: calls.No}
		o := calls.Options{AskFirst: true, WasItDone: l.ask}
		b.lost(t, o)
		b.age(t, callTime)
		require.Len(t, b.resolve(t, callstore.Resolution{Decision: callstore.NotDone}), 1)
		l.answer, l.result = calls.Yes, []byte("invoice 7")
		result, err := b.do(t, o)
		require.NoError(t, err)
		require.Equal(t, "invoice 7", string(result))
		require.Len(t, b.provider.requests(), 1)
		require.Equal(t, row{State: "done", Generation: 1, Attempts: 1, Sent: true}, b.row(t))
	})
	t.Run("UnclearAfterARefusal", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		l := &lookup{answer: calls.No}
		o := calls.Options{AskFirst: true, WasItDone: l.ask}
		b.provider.fails = []error{handler.Permanent(errReset)}
		_, err := b.do(t, o)
		require.ErrorIs(t, err, errReset)
		l.answer = calls.Unclear
		_, err = b.do(t, o)
		require.True(t, handler.IsUnavailable(err))
		require.Equal(t, row{State: "failed", Generation: 1, Attempts: 1, Sent: true}, b.row(t))
	})
}

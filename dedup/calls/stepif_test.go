package calls_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// An order is cancelled at the start, or during its first request. The handler learns of each call that has had an
// effect, and no other call is made unless the ledger cannot know.
func TestStepIf_Cancelled(t *testing.T) {
	t.Parallel()

	const atStart, called, leftOut, unknown = -1, "true:parcel", "false:", "unknown"
	for _, tt := range []struct {
		provider string
		status   int
		want     string
		parcels  int
	}{
		{"Keys", atStart, leftOut, 0},
		{"Keys", loseResponse, called, 1},
		{"Keys", http.StatusServiceUnavailable, called, 1},
		{"Keys", http.StatusTooManyRequests, leftOut, 0},
		{"Search", atStart, leftOut, 0},
		{"Search", loseResponse, called, 1},
		{"Search", http.StatusServiceUnavailable, leftOut, 0},
		{"AskFirst", atStart, leftOut, 0},
		{"AskFirst", loseResponse, called, 1},
		{"Neither", atStart, leftOut, 0},
		{"Neither", loseResponse, unknown, 1},
		{"Neither", http.StatusTooManyRequests, leftOut, 0},
	} {
		t.Run(fmt.Sprint(tt.provider, "/", tt.status), func(t *testing.T) {
			t.Parallel()

			c := newCarrier(t)
			c.script = []int{tt.status}
			client := c.transport(t, httpbreaker.Config{}).Client()
			o := calls.Options{KeyTTL: calls.NoKeys, RateLimitMeansNotDone: true, AskFirst: tt.provider == "AskFirst"}
			switch tt.provider {
			case "Keys":
				o.KeyTTL = hour
			case "Search", "AskFirst":
				o.WasItDone, o.Timeout = c.finder(client), 2*time.Second // the question waits for that time
			}
			needed := func(context.Context, parcel) (isOpen bool, _ error) {
				c.with(func() { isOpen = tt.status != atStart && len(c.script) > 0 })
				return isOpen, nil
			}
			prepare := calls.StepIf(c.ledger, step, needed, c.sender(client, "POST /book", tt.provider == "Keys"), o)
			c.consume(t, handler.Prepared(prepare, func(ctx context.Context, tx pgx.Tx, _ parcel, r calls.Optional, _ *handler.Message) error {
				_, err := tx.Exec(ctx, `INSERT INTO effects VALUES ($1)`, fmt.Sprint(r.Called, ":", string(r.Result)))
				return err
			}), inbox.Config{})

			got := c.play(t, 1)

			c.with(func() { require.Equal(t, tt.parcels, c.parcels["1"]) })
			if tt.want == unknown {
				require.Equal(t, tally{Letters: 1, Unknown: 1}, got)
				return
			}
			require.Equal(t, tally{Effects: 1}, got)
			require.Equal(t, 1, c.Effects(t, tt.want))
			require.Zero(t, c.Count(t, `SELECT count(*) FROM calls WHERE call_state_name(state) = 'started'`))
		})
	}
}

// stepIf runs the step of the bundle's message with the bundle's provider.
func (b *testBundle) stepIf(t *testing.T, needed func() (bool, error)) (calls.Optional, error) {
	t.Helper()
	prepare := calls.StepIf(b.ledger, step, func(context.Context, parcel) (bool, error) { return needed() },
		func(ctx context.Context, key string, _ parcel) ([]byte, error) { return b.provider.call(ctx, key) }, noKeys())
	return prepare(b.context(t.Context()), parcel{}, b.msg)
}

// The condition runs before the intent, so a crash in it needs no operator. It runs under the lease, so a worker
// with a duplicate cannot decide meanwhile.
func TestStepIf_ConditionRunsUnderTheLease(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var during row
	var duplicateErr error

	got, err := b.stepIf(t, func() (bool, error) {
		during = b.row(t)
		_, duplicateErr = b.stepIf(t, func() (bool, error) { return false, nil })
		return true, nil
	})

	require.NoError(t, err)
	require.Equal(t, row{State: "ready", Generation: 1, Held: true}, during)
	require.ErrorIs(t, duplicateErr, calls.ErrInProgress)
	require.Equal(t, calls.Optional{Called: true, Result: []byte("invoice 1")}, got)
}

// A worker loses its lease during the condition, and another one makes the call. The first must not report the
// call as left out.
func TestStepIf_LostLease(t *testing.T) {
	t.Parallel()

	b := setup(t)

	_, err := b.stepIf(t, func() (bool, error) {
		b.age(t, hour)
		_, err := b.stepIf(t, func() (bool, error) { return true, nil })
		return false, err
	})

	require.ErrorIs(t, err, calls.ErrInProgress)
	got, err := b.stepIf(t, func() (bool, error) { return false, nil })
	require.NoError(t, err)
	require.True(t, got.Called)
}

// A condition fails, although it says true. Nothing is sent, and the next attempt needs no operator.
func TestStepIf_ConditionFails(t *testing.T) {
	t.Parallel()

	b := setup(t)

	_, err := b.stepIf(t, func() (bool, error) { return true, errReset })

	require.ErrorIs(t, err, errReset)
	require.Empty(t, b.provider.requests())
	got, err := b.stepIf(t, func() (bool, error) { return true, nil })
	require.NoError(t, err)
	require.True(t, got.Called)
}

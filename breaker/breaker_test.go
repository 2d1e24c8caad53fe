package breaker_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
)

func TestBreaker(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		var changes []breaker.State
		b := breaker.New("broker", breaker.Config{Failures: 2, OpenFor: time.Second, OpenMax: time.Second, OnChange: func(_, to breaker.State) { changes = append(changes, to) }})
		call := func(ok bool) error {
			admitted, err := b.Start()
			if err != nil {
				return err
			}
			if !ok {
				err = errors.New("connection refused")
			}
			require.ErrorIs(t, admitted.Done(t.Context(), err), err)
			return nil
		}

		require.NoError(t, call(false))
		require.NoError(t, call(true))
		require.NoError(t, call(false))
		require.Equal(t, breaker.Closed, b.State(), "not two in a row")
		require.NoError(t, call(false))
		require.Equal(t, breaker.Open, b.State())
		require.ErrorIs(t, call(true), breaker.ErrOpen)

		time.Sleep(time.Second + time.Millisecond)
		trial, err := b.Start()
		require.NoError(t, err, "one may try")
		require.ErrorIs(t, call(true), breaker.ErrOpen, "and only one")
		require.Error(t, trial.Done(t.Context(), errors.New("connection refused")))
		require.Equal(t, breaker.Open, b.State())

		time.Sleep(time.Second + time.Millisecond)
		require.NoError(t, call(true))
		require.Equal(t, breaker.Closed, b.State())
		require.Equal(t, []breaker.State{breaker.Open, breaker.HalfOpen, breaker.Open, breaker.HalfOpen, breaker.Closed}, changes)
	})
}

func TestBreaker_Defaults(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		b := breaker.New("broker", breaker.Config{})
		for range 3 {
			call, err := b.Start()
			require.NoError(t, err)
			require.Error(t, call.Done(t.Context(), errors.New("connection refused")))
		}
		require.Equal(t, breaker.Open, b.State())
		time.Sleep(2*time.Second + time.Millisecond)
		_, err := b.Start()
		require.NoError(t, err)
	})
}

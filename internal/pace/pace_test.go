package pace_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/pace"
)

func TestSleep(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		require.True(t, pace.Sleep(time.Second, ctx.Done()))
		require.Equal(t, time.Second, time.Since(began))

		require.False(t, pace.Sleep(time.Hour, ctx.Done()))
		require.Equal(t, time.Minute, time.Since(began))
	})
}

func TestThrottle(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		var th pace.Throttle
		require.True(t, th.DueEvery(time.Minute))

		time.Sleep(59 * time.Second)
		require.False(t, th.DueEvery(time.Minute))

		time.Sleep(time.Second)
		require.True(t, th.DueEvery(time.Minute), "a refused line must not restart the interval")
		require.False(t, th.DueEvery(time.Minute))
	})
}

package breaker_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/testkit/requestkit"
)

// Another process has held a message. Its first failure here opens the breaker, unless the dependency has answered since.
func TestBreaker_OutageSeenElsewhere(t *testing.T) {
	t.Parallel()

	failure := errors.New("unavailable")
	tests := []struct {
		name          string
		cfg           breaker.Config
		err           error
		answeredSince bool
		want          breaker.State
	}{
		{name: "Failure", err: failure, want: breaker.Open},
		{name: "Refusal", err: breaker.Refused(failure), want: breaker.Open},
		{name: "FailureAfterAnAnswer", err: failure, answeredSince: true, want: breaker.Closed},
		{name: "RefusalAfterAnAnswer", err: breaker.Refused(failure), answeredSince: true, want: breaker.Closed},
		{name: "RefusalsAreOff", cfg: breaker.Config{Refusals: -1}, err: breaker.Refused(failure), want: breaker.Closed},
		{name: "RateLimit", err: request.RateLimited(failure), want: breaker.Closed},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				b := breaker.New("bank", tt.cfg)
				stateAfter := func(ctx context.Context, err error) breaker.State {
					_ = b.Do(ctx, func(context.Context) error { return err })
					time.Sleep(time.Minute)
					return b.State()
				}
				stateAfter(t.Context(), nil)
				since := time.Now()
				held := requestkit.Backlogs{HeldSince: since}.Message(t.Context())
				if tt.answeredSince {
					stateAfter(t.Context(), nil)
				}

				require.Equal(t, tt.want, stateAfter(held, tt.err))
				require.Equal(t, tt.want, stateAfter(t.Context(), tt.err), "a failed trial keeps it open")

				stateAfter(t.Context(), nil)
				require.Equal(t, breaker.Closed, stateAfter(held, tt.err), "after the recovery")
			})
		})
	}
}

package httpbreaker_test

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/internal/testkit/requestkit"
)

// A caller never closes its response, and so keeps the only seat until RequestTimeout. Each
// kind of request waits for its own time, and none counts against the breaker.
func TestMaxConcurrent_Waits(t *testing.T) {
	t.Parallel()

	const timeout = 8 * time.Second
	tests := []struct {
		name                             string
		isSource, allowsBacklog, hasSent bool
		want                             time.Duration
	}{
		{name: "FirstWithABacklog", isSource: true, allowsBacklog: true},
		{name: "FirstWithoutABacklog", isSource: true, want: timeout / 4},
		{name: "Later", isSource: true, allowsBacklog: true, hasSent: true, want: timeout},
		{name: "OtherCaller", want: timeout},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				h, began := newLimitedHost("", httpbreaker.Config{MaxConcurrent: 1}), time.Now()
				h.serve = answer(http.StatusOK)
				open, err := h.transport.Client().Get("https://bank.invalid")
				require.NoError(t, err)
				defer func() { _ = open.Body.Close() }()
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				sender := requestkit.Backlogs{AllowsBacklog: tt.allowsBacklog}.Message(ctx)
				if tt.hasSent {
					sender.Log.NoteWritten(true)
				}
				if tt.isSource {
					ctx = sender
				}

				err = h.post(ctx, 1)

				require.ErrorIs(t, err, breaker.ErrOpen)
				require.ErrorContains(t, err, "MaxConcurrent")
				require.Equal(t, tt.want, time.Since(began))
				require.Equal(t, 1, h.requests)
				require.Zero(t, h.breaker.Stats().Failures)
				require.NoError(t, h.post(t.Context(), 0))
				require.Equal(t, 10*time.Second, time.Since(began))
			})
		})
	}
}

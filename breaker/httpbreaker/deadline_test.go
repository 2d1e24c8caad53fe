package httpbreaker_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
)

// staleContext is past its deadline but not cancelled, as in a process that was
// just resumed.
type staleContext struct {
	context.Context
	deadline time.Time
}

func (c staleContext) Deadline() (time.Time, bool) { return c.deadline, true }

// A process is suspended just before a call, and resumes after another process
// has made it. It sends no body, and the error does not count against the host.
func TestTransport_SendsNothingLate(t *testing.T) {
	t.Parallel()

	var served, whole atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		served.Add(1)
		if _, err := io.ReadAll(r.Body); err == nil {
			whole.Add(1)
		}
	}))
	t.Cleanup(server.Close)
	transport := httpbreaker.New(httpbreaker.Config{Breaker: breaker.Config{Failures: 1}})
	t.Cleanup(transport.CloseIdleConnections)
	post := func(deadline time.Time) error {
		r, err := http.NewRequestWithContext(staleContext{t.Context(), deadline}, http.MethodPost, server.URL, strings.NewReader("one invoice"))
		require.NoError(t, err)
		resp, err := transport.RoundTrip(r)
		if err == nil {
			require.NoError(t, resp.Body.Close())
		}
		return err
	}

	require.NoError(t, post(time.Now().Add(time.Minute)))
	require.Equal(t, int64(1), whole.Load())
	err := post(time.Now().Add(-time.Second))
	require.ErrorContains(t, err, "the process was suspended")
	require.Nil(t, breaker.Of(err))
	require.Equal(t, breaker.Closed, transport.Breaker(strings.TrimPrefix(server.URL, "http://")).State())
	require.Equal(t, int64(1), whole.Load(), "the late request must not arrive complete")
}

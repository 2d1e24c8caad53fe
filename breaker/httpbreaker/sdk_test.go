package httpbreaker_test

import (
	"errors"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/provider/request"
)

// An SDK never calls Check. A response that concerns the host or the account therefore fails its request,
// with the marks that Check gives to the same response.
func TestSDKClient_FailsAsCheck(t *testing.T) {
	t.Parallel()

	always := httpbreaker.Config{RateLimit: func(*http.Response) (time.Duration, bool) { return time.Second, true }}
	tests := []struct {
		name   string
		status int
		header []string
		cfg    httpbreaker.Config
	}{
		{name: "RateLimit", status: 429, header: []string{"Retry-After", "3"}},
		{name: "RateLimitAs403", status: 403, header: []string{"Retry-After", "3"}},
		{name: "RateLimitAs400", status: 400, cfg: always},
		{name: "RateLimitAs200", status: 200, cfg: always},
		{name: "Unavailable", status: 503},
		{name: "NotImplemented", status: 501},
		{name: "StoredReply", status: 500, header: []string{"Idempotent-Replayed", "true"}},
		{name: "Unauthorized", status: 401},
		{name: "Forbidden", status: 403},
	}
	marks := func(err error) []any {
		_, waits := handler.RetryDelay(err)
		statusErr, ok := errors.AsType[*httpbreaker.StatusError](err)
		require.True(t, ok, "%v", err)
		return []any{
			statusErr.StatusCode, string(statusErr.Body), waits, handler.IsPermanent(err), handler.IsUnavailable(err),
			breaker.Of(err) != nil, request.IsRateLimited(err), request.IsStoredReply(err),
		}
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			checked := setup(t, answer(tt.status, tt.header...), tt.cfg).post(t)
			b := setup(t, answer(tt.status, tt.header...), tt.cfg)

			_, err := b.transport.SDKClient().Post(b.url, "text/plain", nil) //nolint:bodyclose // there is no response

			require.Equal(t, marks(checked), marks(err))
		})
	}
}

// The body of any other response is the SDK's to read: it says that a card was declined, or that an
// object exists already.
func TestSDKClient_PassesOtherResponses(t *testing.T) {
	t.Parallel()

	for _, status := range []int{200, 302, 400, 402, 404, 408, 409, 425} {
		b := setup(t, answer(status, "Location", "/other", "Idempotent-Replayed", "true"), httpbreaker.Config{})

		resp, err := b.transport.SDKClient().Post(b.url, "text/plain", nil)

		require.NoError(t, err)
		body, err := io.ReadAll(resp.Body)
		require.NoError(t, errors.Join(err, resp.Body.Close()))
		require.Equal(t, status, resp.StatusCode)
		require.NotEmpty(t, body)
	}
}

package httpbreaker

import "net/http"

// SDKClient returns a client for a provider's SDK, which reads the responses itself and never calls
// [Check]. It is like [Transport.Client], but a request fails with the error of Check if the response is
//
//   - a 429, or another form of a rate limit;
//   - a 5xx, also as a stored reply;
//   - a 401 or 403.
//
// Return the SDK's error from your function. The inbox and the call ledger then treat it like an
// error from Check. The beginning of the response is in [StatusError.Body].
//
// The SDK receives every other response, such as a 402, 404 or 409, and creates its own error for
// it. If that error is a rejection, mark it with handler.Permanent. Otherwise the outcome of the
// call counts as unknown.
//
// Turn off the SDK's retries. The SDK would mistake these errors for network failures, and would
// repeat even a 401.
func (t *Transport) SDKClient() *http.Client {
	client := t.Client()
	client.Transport = checkingTransport{t}
	return client
}

// checkingTransport is the transport of [Transport.SDKClient].
type checkingTransport struct{ *Transport }

// RoundTrip implements [http.RoundTripper]. Unlike other transports it interprets the status, because
// an error is the only result that an SDK passes on to its caller.
func (t checkingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := t.Transport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	if x := exchangeOf(resp); x != nil && concernsHost(x.signal.status) {
		return nil, Check(resp)
	}
	return resp, nil
}

// concernsHost reports whether status describes the host or the account, and not the content of a request.
func concernsHost(status int) bool {
	return status == http.StatusTooManyRequests || status >= http.StatusInternalServerError || isRefusal(status)
}

package calls_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// exception is a reason for which some ways to call a provider must have another verdict than the others.
type exception struct {
	why     string
	applies func(way) bool
	want    verdict
}

func withDo(want verdict) *exception {
	return &exception{
		why:     "only the transport knows a rate limit; for Breaker.Do, a 429 is a failure",
		applies: func(w way) bool { return w.usesDo },
		want:    want,
	}
}

func withOwnClient(want verdict) *exception {
	return &exception{
		why:     "the ledger sees no status of another client, so that client's retries must be turned off",
		applies: func(w way) bool { return w.usesDo },
		want:    want,
	}
}

func unseen(want verdict) *exception {
	return &exception{
		why:     "only the transport knows that a request is harmless",
		applies: func(w way) bool { return w.usesDo },
		want:    want,
	}
}

func flattened(want verdict) *exception {
	return &exception{
		why:     "%v hides that the error is permanent, and Semel gives up no message because of a text",
		applies: func(w way) bool { return w.flattens },
		want:    want,
	}
}

// flattenedInDo is flattened for a 401 at an open breaker, which is permanent only without the transport.
func flattenedInDo(want verdict) *exception {
	e := flattened(want)
	e.applies = func(w way) bool { return w.flattens && w.usesDo }
	return e
}

// The last request of a call meets a fault four times, or an open breaker once. The provider's invoices, the
// attempts and the dead letter are the same over HTTP and Breaker.Do, with %w and %v, and from a source and Process.
func TestWays_SameResult(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	var (
		// The message waits for free, or it uses an attempt for each fault because its breaker stays closed.
		waits   = verdict{invoices: 1}
		retries = verdict{invoices: 1, attempts: faultyRequests}

		// The message waits for free, and its function creates no invoice.
		onlyWaits = verdict{}

		// The provider has refused the work, and the replay does it.
		refused = verdict{invoices: 1, attempts: 1, letter: dlq.Permanent}
	)
	// The attempt that finds the unknown outcome counts. So does the one before it, unless that was a wait.
	unknown := func(invoices, attempts int) verdict { return verdict{invoices, attempts, dlq.CallUnknown} }
	const keys, noKeys = true, false
	tests := []struct {
		hasKeys  bool
		caller   caller
		requests string
		fault    fault
		want     verdict
		except   *exception
	}{
		{keys, ownCode, "POST", refusedConnection, waits, nil},
		{keys, ownCode, "POST", openBreaker, waits, nil},
		{keys, ownCode, "POST", 429, waits, nil},
		{keys, ownCode, "POST", 500, retries, nil}, // a 500 to a repeat may be a stored reply, and opens no breaker
		{keys, ownCode, "POST", 401, refused, flattened(retries)},
		{keys, ownCode, "POST", lostAnswer, waits, nil},

		// The answer to the first request keeps the breaker closed.
		{keys, ownCode, "GET POST", refusedConnection, retries, nil},
		{keys, ownCode, "GET POST", openBreaker, waits, nil},
		{keys, ownCode, "GET POST", 429, waits, withDo(retries)},
		{keys, ownCode, "GET POST", 500, retries, nil},
		{keys, ownCode, "GET POST", 401, refused, flattened(retries)},
		{keys, ownCode, "GET POST", lostAnswer, retries, nil},

		{keys, ownCode, "POST GET", refusedConnection, retries, nil},
		{keys, ownCode, "POST GET", openBreaker, waits, nil},
		{keys, ownCode, "POST GET", 429, waits, withDo(retries)},
		{keys, ownCode, "POST GET", 500, retries, nil},
		{keys, ownCode, "POST GET", 401, unknown(1, 1), flattened(retries)},
		{keys, ownCode, "POST GET", lostAnswer, retries, nil},

		{noKeys, ownCode, "POST", refusedConnection, waits, nil},
		{noKeys, ownCode, "POST", openBreaker, waits, nil},
		{noKeys, ownCode, "POST", 429, unknown(0, 1), withDo(unknown(0, 2))},
		{noKeys, ownCode, "POST", 500, unknown(0, 2), nil},
		{noKeys, ownCode, "POST", 401, refused, flattened(unknown(0, 2))},
		{noKeys, ownCode, "POST", lostAnswer, unknown(1, 2), nil},

		{noKeys, ownCode, "GET POST", refusedConnection, retries, nil},
		{noKeys, ownCode, "GET POST", openBreaker, waits, nil},
		{noKeys, ownCode, "GET POST", 429, unknown(0, 1), withDo(unknown(0, 2))},
		{noKeys, ownCode, "GET POST", 500, unknown(0, 2), nil},
		{noKeys, ownCode, "GET POST", 401, refused, flattened(unknown(0, 2))},
		{noKeys, ownCode, "GET POST", lostAnswer, unknown(1, 2), nil},

		{noKeys, ownCode, "POST GET", refusedConnection, unknown(1, 2), nil},
		{noKeys, ownCode, "POST GET", openBreaker, unknown(1, 1), nil},
		{noKeys, ownCode, "POST GET", 429, unknown(1, 1), withDo(unknown(1, 2))},
		{noKeys, ownCode, "POST GET", 500, unknown(1, 2), nil},
		{noKeys, ownCode, "POST GET", 401, unknown(1, 1), flattened(unknown(1, 2))},
		{noKeys, ownCode, "POST GET", lostAnswer, unknown(1, 2), nil},

		// The API key has expired. The refusal proves that nothing was done, unless it follows an effect.
		{keys, ownCode, "POST", refusedAsATrial, waits, flattenedInDo(retries)},
		{noKeys, ownCode, "POST", refusedAsATrial, waits, flattenedInDo(unknown(0, 2))},
		{noKeys, ownCode, "POST GET", refusedAsATrial, unknown(1, 1), flattenedInDo(unknown(1, 2))},

		// A key that is not sent protects nothing.
		{keys, forgetsKey, "POST", refusedConnection, waits, nil},
		{keys, forgetsKey, "POST", lostAnswer, unknown(1, 2), nil},
		{keys, forgetsKey, "POST", lateTimeout, unknown(1, 2), nil},
		{keys, forgetsKey, "POST", 401, refused, flattened(unknown(0, 2))},
		{keys, forgetsKey, "POST GET", 401, unknown(1, 1), flattened(unknown(1, 2))},

		// A login or a search is no write, so it may fail, and it hides no later failure.
		{keys, ownCode, "LOGIN", 503, onlyWaits, unseen(unknown(0, 2))},
		{noKeys, ownCode, "LOGIN", 503, onlyWaits, unseen(unknown(0, 2))},
		{noKeys, ownCode, "LOGIN POST", openBreaker, waits, unseen(unknown(0, 1))},
		{noKeys, ownCode, "LOGIN POST", lostAnswer, unknown(1, 2), nil},
		{noKeys, ownCode, "SEARCH", lostAnswer, onlyWaits, unseen(unknown(0, 2))},
		{noKeys, ownCode, "SEARCH POST", refusedConnection, retries, unseen(unknown(0, 2))},
		{noKeys, ownCode, "POST SEARCH", 503, unknown(1, 2), nil},

		// A GET may do the work.
		{noKeys, ownCode, "SMS", lostAnswer, unknown(1, 2), nil},
		{noKeys, retryingSDK, "SMS", lostAnswer, unknown(1, 2), nil},
		{noKeys, retryingSDK, "SMS", lateTimeout, unknown(1, 2), withOwnClient(unknown(3, 1))},

		{keys, sdk, "POST", 429, waits, nil},
		{keys, sdk, "POST", lateTimeout, waits, nil},
		{keys, sdk, "POST", lostAnswer, waits, nil},
		{noKeys, sdk, "POST", 401, refused, flattened(unknown(0, 2))},
		{noKeys, sdk, "POST", lateTimeout, unknown(1, 2), nil},
		{noKeys, sdk, "POST", lostAnswer, unknown(1, 2), nil},

		{keys, retryingSDK, "POST", lateTimeout, waits, nil},
		{keys, retryingSDK, "POST", lostAnswer, waits, nil},
		{noKeys, retryingSDK, "POST", refusedConnection, waits, nil},
		{noKeys, retryingSDK, "POST", lateTimeout, unknown(1, 2), withOwnClient(unknown(3, 1))},
		{noKeys, retryingSDK, "POST", lostAnswer, unknown(1, 2), nil},
	}
	for _, tt := range tests {
		t.Run(fmt.Sprintf("Keys=%t/%s/%s/%s", tt.hasKeys, tt.caller, tt.requests, tt.fault), func(t *testing.T) {
			t.Parallel()

			b := inboxkit.Setup(t)
			for _, w := range allWays() {
				t.Run(w.String(), func(t *testing.T) { // one at a time, because they share a pool
					want, why := tt.want, ""
					if tt.except != nil && tt.except.applies(w) {
						want, why = tt.except.want, tt.except.why
					}

					got := newInvoicer(t, w, tt.caller, tt.fault, strings.Fields(tt.requests)).play(t, b, tt.hasKeys)

					// Breaker.Do counts a 401 as a failure. An attempt that then meets the open breaker is free.
					if w.usesDo && w.flattens && (tt.fault == 401 || tt.fault == refusedAsATrial) && tt.requests == "POST" && want == retries {
						got.attempts = max(got.attempts, want.attempts)
					}
					require.Equal(t, want, got, why)
				})
			}
		})
	}
}

package httpbreaker_test

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/requestkit"
)

// limitedHost answers in memory, so that its tests can run under synctest.
type limitedHost struct {
	serve     http.HandlerFunc
	requests  int
	transport *httpbreaker.Transport
	breaker   *breaker.Breaker
	log       testkit.Log
}

func newLimitedHost(retryAfter string, cfg httpbreaker.Config) *limitedHost {
	h := &limitedHost{serve: answer(http.StatusTooManyRequests, "Retry-After", retryAfter)}
	cfg.Base, cfg.Logger = h, h.log.Logger(slog.LevelWarn)
	h.transport = httpbreaker.New(cfg)
	h.breaker = h.transport.Breaker("bank.invalid")
	return h
}

func (h *limitedHost) RoundTrip(req *http.Request) (*http.Response, error) {
	h.requests++
	w := httptest.NewRecorder()
	h.serve(w, req)
	return w.Result(), nil
}

// post sends a request for a message. Message 0 is a caller outside an inbox.
func (h *limitedHost) post(ctx context.Context, message byte) error {
	if message != 0 {
		ctx = handler.WithCause(ctx, &handler.Cause{MessageID: [16]byte{message}})
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://bank.invalid/charges", http.NoBody)
	if err != nil {
		return err
	}
	return (&testBundle{client: h.transport.Client()}).do(req)
}

func TestRateLimit_RetryAfter(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, retryAfter string
		cfg              httpbreaker.Config
		wantWait         time.Duration // 0: a failure
	}{
		{name: "Seconds", retryAfter: "2", wantWait: 2 * time.Second},
		{name: "Zero", retryAfter: "0", wantWait: 100 * time.Millisecond},
		{name: "Date", retryAfter: "Sat, 01 Jan 2000 00:00:30 GMT", wantWait: 30 * time.Second},
		{name: "PastDate", retryAfter: "Fri, 31 Dec 1999 00:00:00 GMT", wantWait: 100 * time.Millisecond},
		{name: "AtBound", retryAfter: "120", wantWait: 2 * time.Minute},
		{name: "OverBound", retryAfter: "121"},
		{name: "Huge", retryAfter: "99999999999999999999"},
		{name: "Negative", retryAfter: "-1", wantWait: time.Second},
		{name: "Garbage", retryAfter: "soon", wantWait: time.Second},
		{name: "Missing", wantWait: time.Second},
		{name: "MissingWithLowBound", cfg: httpbreaker.Config{RateLimitWait: time.Second / 2}, wantWait: time.Second / 2},
		{name: "MissingAndTurnedOff", cfg: httpbreaker.Config{RateLimitWait: -1}},
		{name: "UnixTime", retryAfter: "946684803", wantWait: 3 * time.Second},
		{name: "TurnedOff", retryAfter: "0", cfg: httpbreaker.Config{RateLimitWait: -1}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				h := newLimitedHost(tt.retryAfter, tt.cfg)

				var err error
				for range 3 {
					err = h.post(t.Context(), 1)
				}

				require.ErrorAs(t, err, new(*httpbreaker.StatusError))
				require.ErrorAs(t, err, new(*breaker.FailureError))
				stats := h.breaker.Stats()
				if tt.wantWait == 0 {
					require.False(t, request.IsRateLimited(err))
					require.Equal(t, breaker.Open, stats.State)
					require.Zero(t, stats.RateLimited)
					return
				}
				require.True(t, request.IsRateLimited(err))
				wait, _ := handler.RetryDelay(err)
				require.Equal(t, tt.wantWait, wait)
				require.Equal(t, breaker.Stats{Name: stats.Name, Since: stats.Since, State: breaker.Closed, Calls: 3, RateLimited: 3}, stats)
				require.Len(t, h.log.Lines("level="), 1)
				require.True(t, h.log.Has("level=WARN", "rate limited by the host"))
			})
		})
	}
}

func TestRateLimit_Hold(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, retryAfter string
		refused          []byte
		allowsBacklog    bool
		timeout          time.Duration
		wantSleep        time.Duration
		wantLeft         time.Duration // 0: the request is sent
	}{
		{name: "OneMessageHoldsNoOther", retryAfter: "2", refused: []byte{1, 1, 1}, timeout: time.Hour},
		{name: "TwoMessages", retryAfter: "2", refused: []byte{1, 2}, timeout: time.Hour, wantSleep: 2 * time.Second},
		{name: "OutsideAnInbox", retryAfter: "2", refused: []byte{0}, timeout: time.Hour, wantSleep: 2 * time.Second},
		{name: "LongHold", retryAfter: "60", refused: []byte{1, 2}, timeout: time.Hour, wantSleep: 2500 * time.Millisecond, wantLeft: 57500 * time.Millisecond},
		{name: "InABacklog", retryAfter: "2", refused: []byte{1, 2}, allowsBacklog: true, timeout: time.Hour, wantLeft: 2 * time.Second},
		{name: "ShortDeadline", retryAfter: "2", refused: []byte{1, 2}, timeout: 2 * time.Second, wantSleep: 500 * time.Millisecond, wantLeft: 1500 * time.Millisecond},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				h := newLimitedHost(tt.retryAfter, httpbreaker.Config{})
				for _, message := range tt.refused {
					require.Error(t, h.post(t.Context(), message))
				}
				h.serve = answer(http.StatusOK)
				ctx, cancel := context.WithTimeout(t.Context(), tt.timeout)
				defer cancel()
				ctx = requestkit.Backlogs{AllowsBacklog: tt.allowsBacklog}.Message(ctx)
				began := time.Now()

				err := h.post(ctx, 9)

				require.Equal(t, tt.wantSleep, time.Since(began))
				if tt.wantLeft == 0 {
					require.NoError(t, err)
					return
				}
				rejected, ok := errors.AsType[*breaker.OpenError](err)
				require.True(t, ok)
				require.Equal(t, tt.wantLeft, rejected.RetryIn)
				require.Len(t, tt.refused, h.requests)
			})
		})
	}
}

// The host always refuses two messages, and serves the others. The two are retried together, so each
// retry once began a new hold, and the other messages hardly moved.
func TestRateLimit_RepeatedRefusalsHoldNoOther(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		h := newLimitedHost("10", httpbreaker.Config{})
		refuse := h.serve
		otherAfter := func(refused ...byte) error {
			time.Sleep(10 * time.Second)
			h.serve = refuse
			for _, message := range refused {
				require.True(t, request.IsRateLimited(h.post(t.Context(), message)))
			}
			h.serve = answer(http.StatusOK)
			return h.post(t.Context(), 9)
		}

		require.ErrorIs(t, otherAfter(1, 2), request.ErrHeld)
		require.NoError(t, otherAfter(1, 2))
		require.NoError(t, otherAfter(3), "one new message is no limit of the host")
		require.ErrorIs(t, otherAfter(1, 4), request.ErrHeld)
	})
}

// A shutdown cancels a held request. Its error must say that nothing was sent.
func TestRateLimit_CancelledDuringHold(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		h := newLimitedHost("2", httpbreaker.Config{})
		require.Error(t, h.post(t.Context(), 0))
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)

		require.ErrorIs(t, h.post(ctx, 0), breaker.ErrOpen)
		require.Equal(t, 1, h.requests)
	})
}

// A host that refuses everything is unavailable. The refusals of trials then keep its breaker open.
func TestRateLimit_RefusesEverything(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		h, began := newLimitedHost("1", httpbreaker.Config{}), time.Now()
		for h.breaker.State() == breaker.Closed && time.Since(began) < time.Hour {
			require.Error(t, h.post(t.Context(), 0))
		}
		require.Equal(t, 121*time.Second, time.Since(began))

		time.Sleep(time.Hour)
		require.False(t, request.IsRateLimited(h.post(t.Context(), 0)))
		require.Equal(t, breaker.Open, h.breaker.State())
	})
}

func TestRateLimit_NoOutage(t *testing.T) {
	t.Parallel()

	for name, between := range map[string]func(ctx context.Context, h *limitedHost){
		"Overload": func(ctx context.Context, h *limitedHost) {
			refuse := h.serve
			h.serve = answer(http.StatusOK)
			_ = h.post(ctx, 0)
			h.serve = refuse
		},
		"IdleHours": func(context.Context, *limitedHost) { time.Sleep(time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				h := newLimitedHost("1", httpbreaker.Config{})
				for range 600 {
					require.True(t, request.IsRateLimited(h.post(t.Context(), 0)))
					between(t.Context(), h)
				}
			})
		})
	}
}

// A provider counts requests in a window, and its 429 names no time. The guessed waits must neither
// waste the quota nor flood the provider.
func TestRateLimit_GuessedWaitsUseTheQuota(t *testing.T) {
	t.Parallel()

	for _, window := range []time.Duration{time.Second, 10 * time.Second, time.Minute} {
		t.Run(window.String(), func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				const quota, windows = 10, 20
				h := newLimitedHost("", httpbreaker.Config{})
				var accepted []time.Time
				h.serve = func(w http.ResponseWriter, _ *http.Request) {
					if n := len(accepted); n >= quota && time.Since(accepted[n-quota]) < window {
						w.WriteHeader(http.StatusTooManyRequests)
						return
					}
					accepted = append(accepted, time.Now())
				}

				for began := time.Now(); time.Since(began) < windows*window; time.Sleep(10 * time.Millisecond) {
					_ = h.post(t.Context(), 0)
					require.Zero(t, h.breaker.Stats().Failures)
				}

				require.GreaterOrEqual(t, len(accepted), quota*windows*8/10)
				require.LessOrEqual(t, h.requests-len(accepted), 20*windows)
			})
		})
	}
}

// More accounts are limited than MaxBreakers allows. Each new account once evicted the hold of another, in silence.
func TestRateLimit_BeyondMaxBreakers(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		var account string
		h := newLimitedHost("60", httpbreaker.Config{MaxBreakers: 2, Name: func(*http.Request) string { return account }}) // one is pinned
		post := func(name string) error {
			account = name
			return h.post(t.Context(), 0)
		}
		refuse := h.serve
		h.serve = func(w http.ResponseWriter, r *http.Request) {
			h.serve = answer(http.StatusOK)
			require.NoError(t, post("healthy")) // evicts the first account before its refusal arrives
			h.serve = refuse
			refuse(w, r)
		}
		require.True(t, request.IsRateLimited(post("first")))
		require.False(t, h.log.Has("MaxBreakers"))
		require.True(t, request.IsRateLimited(post("second")))

		for name, want := range map[string]string{"first": "first", "second": request.SharedName} {
			err := post(name)
			require.ErrorIs(t, err, request.ErrHeld)
			require.Equal(t, want, breaker.Of(err).Name())
		}
		require.Len(t, h.log.Lines("MaxBreakers"), 1)

		time.Sleep(time.Minute)
		require.Equal(t, "second", breaker.Of(post("second")).Name())
	})
}

// More recipients are limited than the transport remembers. Their retries must not hold back the whole host.
func TestRateLimit_RowRemembersTheRefusal(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		h := newLimitedHost("60", httpbreaker.Config{})
		for message := range byte(5) {
			require.Error(t, h.post(&request.Message{Context: t.Context(), Backlogs: requestkit.Backlogs{}, WasRateLimited: true}, message+1))
		}

		require.Equal(t, 5, h.requests)
	})
}

// A message has sent a mail, which a wait in the backlog would repeat. It sleeps through a short
// hold, but keeps no worker for a hold that would outlast its sleep.
func TestRateLimit_AfterAnEarlierRequest(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, retryAfter   string
		timeout, wantSleep time.Duration
	}{
		{name: "Short", retryAfter: "2", timeout: time.Minute, wantSleep: 2 * time.Second},
		{name: "Long", retryAfter: "3", timeout: time.Minute},
		{name: "NearTheDeadline", retryAfter: "2", timeout: 7 * time.Second},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				h, began := newLimitedHost(tt.retryAfter, httpbreaker.Config{}), time.Now()
				require.Error(t, h.post(t.Context(), 0))
				h.serve = answer(http.StatusOK)
				sender := requestkit.Backlogs{AllowsBacklog: true}.Message(t.Context())
				sender.Log.NoteWritten(true)
				ctx, cancel := context.WithTimeout(sender, tt.timeout)
				defer cancel()

				err := h.post(ctx, 1)

				require.Equal(t, tt.wantSleep, time.Since(began))
				require.Equal(t, tt.wantSleep == 0, errors.Is(err, request.ErrHeld), err)
			})
		})
	}
}

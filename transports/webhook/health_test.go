package webhook_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

// One message that always fails is not an outage, or it would never spend
// attempts and reach an operator. Three different messages that fail in a row
// are an outage.
func TestPublisher_Unavailable(t *testing.T) {
	t.Parallel()

	var fail atomic.Bool
	fail.Store(true)
	e := listen(t, func(w http.ResponseWriter, r *http.Request) {
		if fail.Load() {
			w.WriteHeader(http.StatusBadGateway)
		}
	})
	p := sender(t, e.URL, webhook.PublisherConfig{})
	for range 10 {
		require.False(t, handler.IsUnavailable(publish(t, p, numbered(1))))
	}
	require.False(t, handler.IsUnavailable(publish(t, p, numbered(2))))
	require.True(t, handler.IsUnavailable(publish(t, p, numbered(3))), "three different messages failed")
	require.True(t, handler.IsUnavailable(publish(t, p, numbered(1))))

	fail.Store(false)
	require.NoError(t, publish(t, p, numbered(4)))
	fail.Store(true)
	require.False(t, handler.IsUnavailable(publish(t, p, numbered(1))), "a success resets the count")
}

// These retryable statuses show that the endpoint is available.
func TestPublisher_RetryableIsNotOutage(t *testing.T) {
	t.Parallel()

	for _, code := range []int{408, 409, 425, 501, 505} {
		t.Run(fmt.Sprint(code), func(t *testing.T) {
			t.Parallel()

			p := sender(t, listen(t, status(code)).URL, webhook.PublisherConfig{})
			for n := range 10 {
				err := publish(t, p, numbered(n))
				require.Error(t, err)
				require.False(t, handler.IsPermanent(err))
				require.False(t, handler.IsUnavailable(err))
			}
		})
	}
}

// A Retry-After for one message delays only that message. After three different
// messages get one in a row, all sending pauses.
func TestPublisher_Pause(t *testing.T) {
	t.Parallel()

	e := listen(t, func(w http.ResponseWriter, r *http.Request) {
		if id := r.Header.Get("message-id"); id != "evt_9" {
			w.Header().Set("Retry-After", "7200")
			w.WriteHeader(http.StatusTooManyRequests)
		}
	})
	p := sender(t, e.URL, webhook.PublisherConfig{})
	for range 5 {
		require.False(t, handler.IsUnavailable(publish(t, p, numbered(1))))
	}
	require.NoError(t, publish(t, p, numbered(9)))
	for n := range 3 {
		require.Equal(t, n == 2, handler.IsUnavailable(publish(t, p, numbered(n))))
	}
	sent := len(e.seen())

	err := publish(t, p, numbered(9))

	require.Len(t, e.seen(), sent, "nothing is sent")
	require.ErrorContains(t, err, "asked for a pause")
	require.True(t, handler.IsUnavailable(err))
	delay, asked := handler.RetryDelay(err)
	require.True(t, asked)
	require.Positive(t, delay)
	require.LessOrEqual(t, delay, 5*time.Minute, "the pause is capped")
}

func TestPublisher_PauseEnds(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	var answers atomic.Int64
	e := listen(t, func(w http.ResponseWriter, r *http.Request) {
		if answers.Add(1) <= 3 {
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	p := sender(t, e.URL, webhook.PublisherConfig{})
	for n := range 3 {
		require.Error(t, publish(t, p, numbered(n)))
	}
	testkit.AwaitWithin(t, "the end of the pause", testTimeout, func() bool { return publish(t, p, numbered(1)) == nil })
	require.Len(t, e.seen(), 4, "nothing was sent during the pause")
}

// A secret rotated at the receiver must not quarantine the whole outbox. A few
// messages fail permanently, the rest wait, and the problem is logged.
func TestPublisher_Unauthorized(t *testing.T) {
	t.Parallel()

	for _, code := range []int{http.StatusUnauthorized, http.StatusForbidden} {
		t.Run(fmt.Sprint(code), func(t *testing.T) {
			t.Parallel()

			var log bytes.Buffer
			e := listen(t, status(code))
			p := sender(t, e.URL, webhook.PublisherConfig{Logger: slog.New(slog.NewTextHandler(&log, nil))})
			var (
				wg        sync.WaitGroup
				permanent atomic.Int64
			)
			for n := range 50 {
				wg.Go(func() {
					err := p.Publish(context.WithoutCancel(t.Context()), []*handler.Message{numbered(n)})[0]
					if handler.IsPermanent(err) {
						permanent.Add(1)
					} else if !handler.IsUnavailable(err) {
						t.Errorf("neither permanent nor an outage: %v", err)
					}
				})
			}
			wg.Wait()
			require.LessOrEqual(t, permanent.Load(), int64(4))
			sent := len(e.seen())

			err := publish(t, p, numbered(99))

			require.True(t, handler.IsUnavailable(err))
			require.ErrorContains(t, err, "check that the secret matches the endpoint's")
			require.Equal(t, code == http.StatusForbidden, len(e.seen()) > sent, "only a 403 may concern one account")
			sent = len(e.seen())
			err = publish(t, p, numbered(99))
			require.True(t, handler.IsUnavailable(err))
			require.Equal(t, code == http.StatusForbidden, errors.Is(err, relayhint.ErrPartial), "only a 401 pauses a relay")
			require.Len(t, e.seen(), sent, "a retry waits for the next trial")
			require.Equal(t, 1, strings.Count(log.String(), "credentials refused"))
			require.NotContains(t, log.String(), senderSecret)
		})
	}
}

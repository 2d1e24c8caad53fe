package webhook_test

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

// countedBody adds the bytes that the handler reads to a sum.
type countedBody struct {
	io.Reader
	sum *atomic.Int64
}

func (b countedBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	b.sum.Add(int64(n))
	return n, err
}

// Large webhooks wait for the database. The handler reads only as many as its memory holds.
// The others wait for room within their time, and only then get a 503.
func TestHandler_BoundsItsMemory(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const requests = 100
	tests := []struct {
		name       string
		stall      time.Duration
		hasLength  bool
		wantStatus []int
	}{
		{"ShortStall", 4 * time.Second, true, []int{http.StatusOK}},
		{"UnknownLength", 4 * time.Second, false, []int{http.StatusOK}},
		{"LongStall", 6 * time.Second, true, []int{http.StatusOK, http.StatusServiceUnavailable}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, payload := providers()[1], strings.Repeat(" ", 1<<20)+body
				preset := p.preset(p.secrets[0])
				b := setup(t, preset, webhook.Config{MaxBody: int64(len(payload))})
				recovers := time.Now().Add(tt.stall)
				b.store.fail = func(context.Context) error { time.Sleep(time.Until(recovers)); return nil }
				var read atomic.Int64
				var serving sync.WaitGroup
				defer serving.Wait()
				signed, statuses := p.request(t, preset, payload, signedAt), make([]int, requests)
				for i := range statuses {
					r := signed.Clone(t.Context())
					r.Body = io.NopCloser(countedBody{strings.NewReader(payload), &read})
					if !tt.hasLength {
						r.ContentLength = -1
					}
					serving.Go(func() { statuses[i] = b.serve(r).Code })
				}

				synctest.Wait()
				require.Less(t, read.Load(), int64(65<<20))
				serving.Wait()
				slices.Sort(statuses)
				require.Equal(t, tt.wantStatus, slices.Compact(statuses))
				require.Equal(t, http.StatusOK, b.serve(signed).Code)
			})
		})
	}
}

// A middleware decompressed the bodies, and left their Content-Length. A request that had waited for
// the declared length then read the rest without a reservation, so the memory had no bound.
func TestHandler_BoundsBodiesLongerThanDeclared(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	synctest.Test(t, func(t *testing.T) {
		// Each buffer has exactly 1 MiB, so the first half of the memory fills to its last byte.
		p, payload := providers()[1], strings.Repeat(" ", 1<<20-1-len(body))+body
		preset := p.preset(p.secrets[0])
		b := setup(t, preset, webhook.Config{MaxBody: int64(len(payload))})
		recovers := make(chan struct{})
		b.store.fail = func(context.Context) error { <-recovers; return nil }
		var serving sync.WaitGroup
		var held atomic.Int64 // the bytes that the unanswered requests have read
		signed, statuses := p.request(t, preset, payload, signedAt), make([]int, 70)
		signed.ContentLength = 100 << 10
		for i := range statuses {
			r := signed.Clone(t.Context())
			var read atomic.Int64
			r.Body = io.NopCloser(countedBody{countedBody{strings.NewReader(payload), &read}, &held})
			if i == 32 { // A small body begins the second half, so its last request can wait once, and then lacks room.
				r = p.request(t, preset, payload[len(payload)-100<<10:], signedAt)
			}
			serving.Go(func() {
				statuses[i] = b.serve(r).Code
				held.Add(-read.Load())
			})
			synctest.Wait()
		}
		atPeak, refused := held.Load(), slices.Contains(statuses, http.StatusServiceUnavailable)
		close(recovers)
		serving.Wait()

		require.Less(t, atPeak, int64(65<<20))
		require.Greater(t, atPeak, int64(60<<20), "both halves of the memory are used")
		require.True(t, refused, "a request that lacks room after its wait gets 503")
		slices.Sort(statuses)
		require.Equal(t, []int{http.StatusOK, http.StatusServiceUnavailable}, slices.Compact(statuses))
		require.Equal(t, http.StatusOK, b.serve(signed).Code)
	})
}

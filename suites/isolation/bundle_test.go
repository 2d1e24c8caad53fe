package isolation_test

import (
	"context"
	"log/slog"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

const (
	// wave is the number of healthy messages in each wave.
	wave = 20

	// betweenWaves outlasts the first open period of a breaker, so that trials and retries are in progress.
	betweenWaves = 2500 * time.Millisecond
)

// eachSize runs a test with one troubled party, and with many.
func eachSize(t *testing.T, name string, test func(t *testing.T, parties int)) {
	t.Helper()
	for size, parties := range map[string]int{"One": 1, "Many": 20} {
		t.Run(name+"/"+size, func(t *testing.T) {
			t.Parallel()
			test(t, parties)
		})
	}
}

func isTroubled(name string) bool { return strings.HasPrefix(name, "troubled") }

func silent() *slog.Logger { return slog.New(slog.DiscardHandler) }

// endpoint answers requests without a network. The status 0 means that it never answers.
type endpoint struct {
	status func(*http.Request) int
	closed <-chan struct{}
}

func (e endpoint) RoundTrip(r *http.Request) (*http.Response, error) {
	resp := &http.Response{StatusCode: e.status(r), Header: http.Header{}, Body: http.NoBody, Request: r}
	switch resp.StatusCode {
	case 0:
		return nil, hang(r.Context(), e.closed)
	case http.StatusTooManyRequests:
		resp.Header.Set("Retry-After", "1")
	}
	return resp, nil
}

// hang waits for the end of ctx or of the test.
func hang(ctx context.Context, closed <-chan struct{}) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-closed:
		return context.Canceled
	}
}

// runUntilEnd runs a consumer or a relay until the test ends.
func runUntilEnd(t *testing.T, run func(context.Context) error) {
	t.Helper()
	ended := make(chan error, 1)
	go func() { ended <- run(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })
}

// awaitHealthy waits until healthy returns want. Until then, each troubled message that passed counts as progress.
func awaitHealthy(t *testing.T, want int, healthy, passed func() int) {
	t.Helper()
	const done = math.MaxInt32
	began := time.Now()
	defer func() { t.Logf("%d of %d healthy after %.1f s", healthy(), want, time.Since(began).Seconds()) }()
	testkit.AwaitCount(t, "the healthy work", done, func() int {
		if n := healthy(); n < want {
			return n + passed()
		}
		return done
	})
}

package main

import (
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/outbox"
)

// brokenStore fails writes while err is set.
type brokenStore struct {
	outbox.ArchiveStore
	err atomic.Pointer[error]
}

func (s *brokenStore) Create(ctx context.Context, name string, data []byte, retainUntil time.Time) error {
	if err := s.err.Load(); err != nil {
		return *err
	}
	return s.ArchiveStore.Create(ctx, name, data, retainUntil)
}

// With a full or read-only claim-check store, nothing is journaled or
// acknowledged. The partner is asked to retry and succeeds after the store
// recovers.
func TestHub_StoreFails(t *testing.T) {
	t.Parallel()
	for name, err := range map[string]error{"Full": syscall.ENOSPC, "ReadOnly": syscall.EROFS} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			wrapped := fmt.Errorf("write: %w", &fs.PathError{Op: "write", Path: b.claims, Err: err})
			b.store.err.Store(&wrapped)

			w := b.post(request(invoic))

			b.requireRetryLater(t, w)
			b.store.err.Store(nil)
			require.Equal(t, http.StatusOK, b.post(request(invoic)).Code)
			require.Equal(t, 1, b.Number(t, `SELECT count(*) FROM semel.outbox`))
		})
	}
}

// A missing folder is not recreated, because it may be an unmounted disk.
func TestHub_StoreGone(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, os.Remove(b.claims))

	w := b.post(request(invoic))

	b.requireRetryLater(t, w)
	require.NoError(t, os.Mkdir(b.claims, 0o700))
	require.Equal(t, http.StatusOK, b.post(request(invoic)).Code)
}

func (b *testBundle) requireRetryLater(t *testing.T, w *httptest.ResponseRecorder) {
	t.Helper()
	require.Equal(t, http.StatusServiceUnavailable, w.Code)
	require.Equal(t, "1", w.Header().Get("Retry-After"))
	require.NotContains(t, w.Header().Get("Content-Type"), "report")
	require.NotContains(t, w.Body.String(), b.claims, "the response must not reveal internal paths")
	b.requireNothing(t)
}

// If the journal transaction fails, it writes nothing and no MDN is sent. The
// inbox retries the stored message, and a later resend gets its MDN.
func TestHub_JournalFails(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.Exec(t, `ALTER TABLE semel.outbox RENAME TO outbox_away`) // the event comes after the row

	w := b.post(request(invoic))

	require.Equal(t, http.StatusServiceUnavailable, w.Code)
	require.Equal(t, "1", w.Header().Get("Retry-After"))
	require.Zero(t, b.Number(t, `SELECT count(*) FROM interchanges`))

	b.Exec(t, `ALTER TABLE semel.outbox_away RENAME TO outbox`)
	ctx, stop := context.WithCancel(t.Context())
	worked := make(chan error, 1)
	go func() { worked <- b.hub.inbox.Work(ctx) }()
	require.Eventually(t, func() bool { return b.post(request(invoic)).Code == http.StatusOK }, time.Minute, 20*time.Millisecond)
	stop()
	require.NoError(t, <-worked)
	require.Equal(t, 1, b.Number(t, `SELECT count(*) FROM interchanges`))
	require.Equal(t, 1, b.Number(t, `SELECT count(*) FROM semel.outbox`))
}

// In a pause and in a database outage, the partner gets no MDN. Its resend succeeds afterwards.
func TestHub_Downtime(t *testing.T) {
	t.Parallel()
	b := setup(t)

	b.downtime.Each(b.hub.inbox, func(cause string, end func()) {
		post := func() int { return b.post(request(invoic, "Message-ID", "<"+cause+"@widget.example>")).Code }
		require.Equal(t, http.StatusServiceUnavailable, post(), cause)
		end()
		testkit.Await(t, "an accepted resend", func() bool { return post() == http.StatusOK })
	})

	require.Equal(t, 2, b.Number(t, `SELECT count(*) FROM interchanges`))
}

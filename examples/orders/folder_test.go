package main

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

// sink records deliveries, or rejects them if refuse is set.
type sink struct {
	mu      sync.Mutex // guards the fields below
	refuse  bool
	refused int
	got     []*handler.Delivery
}

func (s *sink) Deliver(_ context.Context, d *handler.Delivery) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refuse {
		s.refused++
		return context.Canceled
	}
	s.got = append(s.got, d)
	return nil
}

func (s *sink) deliveries() []*handler.Delivery {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]*handler.Delivery(nil), s.got...)
}

// runFolder runs a folder source until stop is called.
func runFolder(t *testing.T, path string, s *sink) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- newFolder(path, slog.New(slog.DiscardHandler)).Run(ctx, s) }()
	return func() {
		cancel()
		require.NoError(t, <-ended)
	}
}

func (s *sink) await(t *testing.T, n int) []*handler.Delivery {
	t.Helper()
	require.Eventually(t, func() bool { return len(s.deliveries()) >= n }, time.Minute, 10*time.Millisecond)
	require.Len(t, s.deliveries(), n)
	return s.deliveries()
}

func newPath(t *testing.T) string {
	t.Helper()
	return t.TempDir()
}

// A returned file is delivered again, and only a settled file is moved. A file
// that is still being written is ignored.
func TestFolder(t *testing.T) {
	t.Parallel()
	path, s := newPath(t), &sink{}
	require.NoError(t, put(path, "1.edi", []byte(order1)))
	require.NoError(t, os.WriteFile(filepath.Join(path, hidden+"2.edi"), []byte("UNB+"), 0o600))
	stop := runFolder(t, path, s)

	first := s.await(t, 1)[0]
	require.Equal(t, []any{order1, "1.edi", "4012345000009/4399902000005/R1", false},
		[]any{string(first.Message.Payload), first.Message.Source, first.Message.CorrelationID, first.Message.Origin.Redelivered})
	first.Returned(nil)
	again := s.await(t, 2)[1]
	require.Equal(t, []string{order1}, contents(t, path, workFolder))
	again.Settled()
	require.Empty(t, contents(t, path, workFolder))
	stop()

	require.Equal(t, []string{order1}, contents(t, path, doneFolder))
	require.FileExists(t, filepath.Join(path, hidden+"2.edi"))
}

// A partner reuses the name of a file in flight. The source acknowledges the
// file that it read and also delivers the new one.
func TestFolder_NameReused(t *testing.T) {
	t.Parallel()
	path, s := newPath(t), &sink{}
	require.NoError(t, put(path, "1.edi", []byte(order1)))
	stop := runFolder(t, path, s)
	first := s.await(t, 1)[0]
	require.NoError(t, put(path, "1.edi", []byte("another one")))
	second := s.await(t, 2)[1]
	first.Settled()
	require.Equal(t, []string{order1}, contents(t, path, doneFolder))
	require.Equal(t, "another one", string(second.Message.Payload))
	second.Settled()
	stop()
	require.ElementsMatch(t, []string{order1, "another one"}, contents(t, path, doneFolder))
}

// A file left by a crashed process is delivered with Redelivered set.
func TestFolder_RedeliversAfterCrash(t *testing.T) {
	t.Parallel()
	path, s := newPath(t), &sink{}
	require.NoError(t, os.Mkdir(filepath.Join(path, workFolder), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(path, workFolder, "1.edi.ABCDEFGH"), []byte(order1), 0o600))
	stop := runFolder(t, path, s)
	d := s.await(t, 1)[0]
	require.Equal(t, []any{"1.edi", true}, []any{d.Message.Source, d.Message.Origin.Redelivered})
	d.Settled()
	stop()
}

// In a pause and in a database outage, a file stays in its folder. It is handled afterwards.
func TestFolder_Downtime(t *testing.T) {
	t.Parallel()
	path, db, logger := newPath(t), program.Schema(t, tablesSQL), slog.New(slog.DiscardHandler)
	downtime := inboxkit.NewDowntime(t, db.Pool, db.Name)
	byName := func(msg *handler.Message) (string, error) { return msg.Source, nil }
	in, err := inbox.New(downtime.Pool, intakeName, handler.Skip, inbox.Config{Schema: db.Name, ID: byName, Logger: logger})
	require.NoError(t, err)
	ended := make(chan error, 1)
	go func() { ended <- in.Run(t.Context(), newFolder(path, logger)) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })

	downtime.Each(in, func(cause string, end func()) {
		isDone := func() bool { return slices.Contains(contents(t, path, doneFolder), cause) }
		require.NoError(t, put(path, cause+".edi", []byte(cause)))
		inboxkit.Throughout(func() { require.False(t, isDone(), cause) })
		end()
		testkit.Await(t, "an acknowledged file", isDone)
	})

	require.Equal(t, 2, db.Number(t, `SELECT count(*) FROM semel.processed_messages`))
	require.Zero(t, db.Number(t, `SELECT count(*) FROM semel.dead_letters`))
}

// contents returns the contents of the files in a folder.
func contents(t *testing.T, path, folder string) (all []string) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(path, folder, "*"))
	require.NoError(t, err)
	for _, name := range names {
		data, err := os.ReadFile(name)
		require.NoError(t, err)
		all = append(all, string(data))
	}
	return all
}

// Run waits for accepted deliveries. A file that the sink rejects stays in
// workFolder.
func TestFolder_Drains(t *testing.T) {
	t.Parallel()
	path, s := newPath(t), &sink{}
	require.NoError(t, put(path, "1.edi", []byte(order1)))
	stop := runFolder(t, path, s)
	d := s.await(t, 1)[0]

	ended := make(chan struct{})
	go func() {
		defer close(ended)
		stop()
	}()
	select {
	case <-ended:
		require.Fail(t, "Run returned with a delivery in flight")
	case <-time.After(3 * pollEvery): // a slow machine cannot cause a false failure
	}
	d.Settled()
	<-ended
	require.Empty(t, contents(t, path, workFolder))

	s.refuse = true
	require.NoError(t, put(path, "2.edi", []byte(order1)))
	stop = runFolder(t, path, s)
	require.Eventually(t, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.refused > 1
	}, time.Minute, 10*time.Millisecond)
	stop()
	require.Equal(t, []string{order1}, contents(t, path, workFolder))
}

const order1 = "UNB+UNOA:3+4012345000009:14+4399902000005:14+261130:0915+R1'"

package main_test

import (
	"net/http"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestRelay_SecondSignalStillReleasesShards(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	held := make(chan struct{})
	answer := sync.OnceFunc(func() { close(held) })
	defer answer()
	e := newReceiver(t, signingSecret, func(http.ResponseWriter, *http.Request) bool { <-held; return true })
	writeEach(t, db, 1, "a")
	p := startRelay(t, db, []string{"WEBHOOK_SECRET=" + signingSecret}, "-http", e.URL)
	require.Eventually(t, func() bool { return len(e.requests("a")) > 0 }, deadline, tick)

	require.NoError(t, p.cmd.Process.Signal(syscall.SIGTERM))
	<-time.After(200 * time.Millisecond) // the kernel merges signals that arrive together
	require.NoError(t, p.cmd.Process.Signal(syscall.SIGTERM))
	answer()

	p.requireEnded(t)
	require.Contains(t, mustRun(t, db, "outbox", "status", "-json"), `"unowned_shards": 256`)
}

package isolation_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A consumer needs batches to keep up with its traffic. Its backlog drained one message at a time, and so
// never ended.
func TestBacklogs_DrainUsesBatches(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const backlog = 8 * flood
	b, p := setupBacklogs(t), newBank(http.StatusServiceUnavailable)
	r := b.start(t, p, replicaConfig{})
	b.fillBacklog(t, r, backlog, 8)
	r.stop()
	p.answerAll(http.StatusOK)

	r = b.start(t, p, replicaConfig{maxBatch: 8})

	b.requirePaidInOrder(t, backlog)
	require.Positive(t, r.Stats().Batched)
}

// Deliveries wait in memory behind a backlog that advances. A shutdown returns them, and does not store them
// one by one.
func TestBacklogs_ShutdownDuringADrain(t *testing.T) {
	t.Parallel()
	services.Long(t) // the shutdown must begin within the two seconds for which a silent source waits

	b, p := setupBacklogs(t), newBank(http.StatusServiceUnavailable)
	r := b.start(t, p, replicaConfig{})
	b.fillBacklog(t, r, flood, 1)
	p.answer(acceptSlowly)
	testkit.Await(t, "a backlog that advances", func() bool { return b.paid(t, "troubled") > 4 })
	r.send(t, append(b.payments("troubled", window/2, 1), b.payments("healthy", 1, 1)...))
	settled := len(b.Events.Kinds(inbox.Settled))
	testkit.Await(t, "rows that pass the deliveries", func() bool { return len(b.Events.Kinds(inbox.Settled)) > settled+4 })

	r.stop()

	require.EqualValues(t, flood, r.Stats().Stored)
}

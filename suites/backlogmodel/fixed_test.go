package backlogmodel_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// A backlog with few keys met a short rate limit. After it, each delivery still found its
// predecessor in the backlog and joined it, so all of the broker's messages moved into the inbox.
func TestFixed_BacklogAfterRateLimit(t *testing.T) {
	services.Slow(t)

	compare(t, history{
		Replicas: 1, Partitions: 1, Workers: 4, MaxBatch: 1, Window: 1000, Client: wraps,
		Keys: 10, Accounts: 1, Troubled: 1, Status: http.StatusTooManyRequests,
		Backlog: 100, LateBacklog: 800, PerRound: 5, EpisodeRounds: 5, LaterRounds: 10,
	})
}

// Two replicas with batches meet the same flood. A random history may store it if its backlog drains slowly.
// This backlog is short enough for a busy machine, so here a stored flood reveals a slow drain.
func TestFixed_BacklogOnTwoReplicasInBatches(t *testing.T) {
	services.Slow(t)

	compare(t, history{
		Replicas: 2, Partitions: 2, Workers: 4, MaxBatch: 50, Window: 1000, Client: wraps,
		Keys: 20, Accounts: 1, Troubled: 1, Status: http.StatusTooManyRequests,
		Backlog: 80, LateBacklog: 800, PerRound: 5, EpisodeRounds: 5, LaterRounds: 10,
	})
}

// A second replica found the backlogs of an outage, and tried them with its own closed breakers.
// A 500 for a repeated call opens no breaker, so the messages used up their quick attempts,
// left the backlogs, and were overtaken.
func TestFixed_OutageOnTwoReplicas(t *testing.T) {
	services.Slow(t)

	compare(t, history{
		Replicas: 2, Partitions: 1, Workers: 4, MaxBatch: 1, Window: 1000, Client: wraps, Prepared: true, Ledger: true,
		Keys: 30, Accounts: 10, Troubled: 10, Status: http.StatusInternalServerError,
		Backlog: 60, PerRound: 1, EpisodeRounds: 30, LaterRounds: 2,
	})
}

// An account's credentials expired. Each replica that found its backlog made four more
// dead letters, until its own breaker opened.
func TestFixed_RefusedOnThreeReplicas(t *testing.T) {
	services.Slow(t)

	_, backlogs := compare(t, history{
		Replicas: 3, Partitions: 1, Workers: 4, MaxBatch: 1, Window: 1000, Client: wraps, Prepared: true,
		Keys: 30, Accounts: 1, Troubled: 1, Status: http.StatusUnauthorized,
		Backlog: 60, PerRound: 1, EpisodeRounds: 20, LaterRounds: 2,
	})

	require.LessOrEqual(t, backlogs.Dead, 4)
}

// Five of 100 keys waited in a backlog. Each batch with one of them was undone and halved
// the size of batches, so the healthy keys fell behind.
func TestFixed_BatchesBesideBacklog(t *testing.T) {
	services.Slow(t)

	memory, backlogs := compare(t, history{
		Replicas: 1, Partitions: 1, Workers: 4, MaxBatch: 50, Window: 1000, Client: wraps,
		Keys: 100, Accounts: 20, Troubled: 1, Status: http.StatusServiceUnavailable,
		PerRound: 50, EpisodeRounds: 25, LaterRounds: 2,
	})

	require.LessOrEqual(t, backlogs.Undone, memory.Undone+2*5, "a key may undo a batch when it joins the backlog, and when it leaves")
}

// Each message sent a mail, and then called a limited host. The hold sent the message into
// the backlog at once, so the workers ran through all waiting messages, and each mail was sent again.
func TestFixed_MailBeforeLimitedRequest(t *testing.T) {
	services.Slow(t)

	compare(t, history{
		Replicas: 1, Partitions: 1, Workers: 4, MaxBatch: 1, Window: 1000, Client: wraps, Prepared: true, SendsMail: true,
		Keys: 200, Accounts: 1, Troubled: 1, Status: http.StatusTooManyRequests,
		Backlog: 200, EpisodeRounds: 8,
	})
}

// A client repeated each 429 itself, and flattened the error of a request that Semel held back.
// That error used attempts, so messages were stored for a retry and overtaken.
func TestFixed_ClientFlattensHold(t *testing.T) {
	services.Slow(t)

	compare(t, history{
		Replicas: 1, Partitions: 1, Workers: 4, MaxBatch: 1, Window: 1000, Client: repeats, Prepared: true,
		Keys: 10, Accounts: 1, Troubled: 1, Status: http.StatusTooManyRequests,
		Backlog: 200, EpisodeRounds: 10,
	})
}

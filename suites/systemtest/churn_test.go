package systemtest_test

import (
	"context"
	"flag"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

var churnFlag = flag.Duration("churn", 0, "how long members join and leave; each then stays for five seconds (default: five members stay for a second each)")

// churn holds the minimum number of temporary members, the total duration, and
// the stay of each.
type churn struct {
	guests    int
	lasts     time.Duration
	guestTime time.Duration
}

func churnTime(t *testing.T) churn {
	t.Helper()
	if *churnFlag == 0 {
		return churn{guests: 5, guestTime: time.Second}
	}
	require.GreaterOrEqual(t, *churnFlag, 20*time.Second, "-churn is too short for members that stay for five seconds")
	return churn{guests: 2, lasts: *churnFlag, guestTime: 5 * time.Second}
}

// A member joined and left every few seconds under load, with retries
// pending. Records were lost or handled twice, and a partition that was paused
// when it moved was never fetched again (spring-kafka#2525, #2576;
// connect#4009).
func TestChurn_MembersJoinAndLeave(t *testing.T) {
	t.Parallel()
	services.Long(t)

	eachProtocol(t, func(t *testing.T, p protocol) {
		const partitions = 6
		churn := churnTime(t)
		b, tp := p.setup(t, partitions)
		b.exec(t, `ALTER TABLE effects ADD member int NOT NULL`)
		var h flakyHandler
		members := 0
		join := func() (*running, *kafka.Source) {
			members++
			// A small window, so that fetches are paused and resumed all the time.
			source := p.source(tp, kafka.SourceConfig{Logger: b.logger(), WindowRecords: 10 * partitions})
			in := b.inbox(t, b.Pool, h.of(members), inbox.Config{
				QuickAttempts: 1_000_000, QuickDelay: 20 * time.Millisecond, QuickMaxDelay: 200 * time.Millisecond,
			})
			return b.run(t, in, source), source
		}
		host, hostSource := join()
		hostHasAll := func() bool { return hostSource.Stats().Partitions == partitions }
		testkit.Await(t, "the first member to have all partitions", hostHasAll)
		p.requireUsed(t, tp)
		load := startLoad(t, tp, func(from int) []*handler.Message {
			if from-int(h.successes.Load()) >= churnBacklog {
				return nil
			}
			return keyedMessages(from, 10)
		})
		var blocked []*handler.Message

		began := time.Now()
		for guests := 0; guests < churn.guests || time.Since(began) < churn.lasts; guests++ {
			round := blockedMessages(guests + 1)
			send(t, tp, round...)
			blocked = append(blocked, round...)
			// With a backlog, the first blocked message can fill the window before the others are fetched.
			testkit.Await(t, "a retry pending in each partition", func() bool { return h.failingPartitions(guests+1) == partitions })

			returned := host.passed().returned
			guest, source := join()
			testkit.Await(t, "the newcomer to have its share", func() bool { return source.Stats().Partitions == partitions/2 })
			require.Greater(t, host.passed().returned, returned, "the revoked partitions had pending retries")
			h.lastAllowedRound.Add(1)
			leaves := time.Now().Add(churn.guestTime)
			testkit.Await(t, "the newcomer to have worked", func() bool { return time.Now().After(leaves) && guest.passed().settled > 20 })
			guest.finish(t)
			testkit.Await(t, "the first member to have all partitions again", hostHasAll)
			require.NotZero(t, guest.in.Stats().FailedAttempts)
		}
		sent := append(load.stop(t), ids(blocked)...)

		// Check before shutdown, whose commit would hide a stalled partition.
		testkit.AwaitCount(t, "the committed offsets to reach the end", 0, func() int { return tp.left(t) })
		testkit.Await(t, "no partition to be held", func() bool { return hostSource.Stats().Held == 0 })
		host.finish(t)
		b.requireOneEffectEach(t, sent)
		b.requireOrderInEachMember(t)
		require.Empty(t, b.letters(t))
	})
}

// flakyHandler fails every seventh call. It also fails blocked messages until
// their round is allowed.
type flakyHandler struct {
	calls, successes atomic.Int64

	// lastAllowedRound is the last round whose messages succeed.
	lastAllowedRound atomic.Int64

	// failed holds, for each partition, the last round that has failed.
	failed sync.Map
}

// of is the handler of one member.
func (h *flakyHandler) of(member int) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO effects (name, key, version, member) VALUES ($1, $2, $3, $4)`, msg.ID, string(msg.Key), msg.Version, member)
		switch {
		case err != nil:
			return err
		case msg.Version < 0 && -msg.Version > h.lastAllowedRound.Load():
			h.failed.Store(msg.Origin.Partition, int(-msg.Version))
			return errFlaky
		case h.calls.Add(1)%7 == 0:
			return errFlaky
		}
		h.successes.Add(1)
		return nil
	}
}

// failingPartitions counts the partitions in which a message of round has failed.
func (h *flakyHandler) failingPartitions(round int) (n int) {
	for _, last := range h.failed.Range {
		if last == round {
			n++
		}
	}
	return n
}

// churnBacklog limits the load. On a busy machine, each round would otherwise wait behind a longer backlog.
const churnBacklog = 300

// churnKeys is enough for some in each partition.
const churnKeys = 48

// keyedMessages returns n messages, the first one with number from. The
// version tells their order within their key.
func keyedMessages(from, n int) []*handler.Message {
	msgs := messages(from, n)
	for i, msg := range msgs {
		msg.Key, msg.Version = fmt.Append(nil, "key ", (from+i)%churnKeys), int64(from+i)
	}
	return msgs
}

// blockedMessages returns a round's messages for half of the keys. They are
// sent concurrently with the load, so their order is not checked.
func blockedMessages(round int) []*handler.Message {
	msgs := messages(0, churnKeys/2)
	for i, msg := range msgs {
		msg.ID = fmt.Sprintf("blocked %d of round %d", i, round)
		msg.Key, msg.Version = fmt.Append(nil, "key ", i), -int64(round)
	}
	return msgs
}

// requireOrderInEachMember checks the guarantee during rebalances: each member
// handles the messages of a key in order.
func (b *testBundle) requireOrderInEachMember(t *testing.T) {
	t.Helper()
	var disorder int
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT count(*) FROM (
		SELECT version, lag(version) OVER (PARTITION BY member, key ORDER BY seq) AS before FROM effects WHERE version >= 0
	) AS pairs WHERE before >= version`).Scan(&disorder))
	require.Zero(t, disorder, "PROMISE BROKEN: messages of a key that took effect before an earlier one")
}

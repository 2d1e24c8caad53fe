package adopting_test

import (
	"errors"
	"fmt"
	"slices"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/adopting/before"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The topic has one partition, and each killed process is replaced.
func TestRealBroker_Kafka(t *testing.T) {
	t.Parallel()

	topic := brokertest.NewTopic(t, brokertest.TopicConfig{Partitions: 1})

	requirePlainResults(t, topic, replica{Topic: &topic.TopicAddress}, 1)
}

// The quorum queue has a single active consumer, and a standby takes over after each kill.
func TestRealBroker_RabbitMQ(t *testing.T) {
	t.Parallel()

	queue := brokertest.NewQueue(t, brokertest.QueueConfig{SingleActive: true, DeliveryLimit: 20})

	requirePlainResults(t, queue, replica{Queue: &queue.QueueAddress}, 2)
}

// requirePlainResults sends transfers with copies and poison to replicas that keep being killed.
// Their balances, refusals and events must be those of the plain loop, which meets none of that.
func requirePlainResults(t *testing.T, broker handler.Publisher, r replica, replicas int) {
	t.Helper()
	transfers := seededTransfers(services.Size(500, 3000))
	want := plainResults(t, transfers)
	msgs := withPoison(transfers)
	// The message that crashes its process has no copy. Config.ID may be the cause of a crash, so that
	// dead letter has no id by which a copy could be recognised.
	sent := slices.Insert(withCopies(msgs), 2*lifetime, poison("crash", child.ByExit))
	distinct := len(msgs) + 1
	require.NoError(t, errors.Join(broker.Publish(t.Context(), sent)...))
	b := newBank(t)
	r.DatabaseURL = b.url(t)
	f := fleet{next: r, running: make([]*child.Process, replicas)}

	const outcomes = `(SELECT FROM refusals UNION ALL SELECT FROM semel.outbox UNION ALL SELECT FROM semel.dead_letters) AS outcomes`
	for done := 0; done < distinct; done = b.count(t, outcomes) {
		testkit.Await(t, fmt.Sprint("progress after message ", done), func() bool {
			f.replenish(t)
			return b.count(t, outcomes) > done
		})
	}

	requireSameResults(t, want, b.results(t, writtenEvents(t, b)))
	require.Equal(t, distinct-len(transfers), b.count(t, `semel.dead_letters`))
	require.GreaterOrEqual(t, f.kills, int(killPoints))
	t.Logf("%d transfers, %d refused, %d poison messages, %d kills", len(transfers), len(want.refusals), distinct-len(transfers), f.kills)
}

// withPoison adds messages that must become dead letters, and change no balance.
func withPoison(transfers []*handler.Message) (msgs []*handler.Message) {
	for i, transfer := range transfers {
		id := fmt.Sprint("poison", i)
		switch i % 100 {
		case 20:
			msgs = append(msgs, poison(id, alwaysFails))
		case 40:
			msgs = append(msgs, poison(id, alwaysPanics))
		case 60:
			msgs = append(msgs, message(before.Transfer{ID: id, From: "unknown", To: "a1", Cents: 1}))
		case 80:
			msgs = append(msgs, &handler.Message{Payload: fmt.Appendf(nil, `{"ID": %q, "Cents": "many"}`, id)})
		}
		msgs = append(msgs, transfer)
	}
	return msgs
}

// poison returns a valid transfer whose type makes a replica fail.
func poison(id, fault string) *handler.Message {
	msg := message(before.Transfer{ID: id, From: "a0", To: "a1", Cents: 1})
	msg.Type = fault
	return msg
}

// writtenEvents returns the payloads in the outbox, by key.
func writtenEvents(t *testing.T, b bank) map[string][]string {
	t.Helper()
	events := map[string][]string{}
	var key, payload string
	rows, _ := b.Pool.Query(t.Context(), `SELECT aggregateid, convert_from(payload, 'UTF8') FROM semel.outbox ORDER BY seq`)
	_, err := pgx.ForEachRow(rows, []any{&key, &payload}, func() error {
		events[key] = append(events[key], payload)
		return nil
	})
	require.NoError(t, err)
	return events
}

// fleet keeps a number of replicas running.
type fleet struct {
	next    replica
	running []*child.Process
	kills   int
}

// replenish starts a replica for each one that is missing. The kill points take turns.
func (f *fleet) replenish(t *testing.T) {
	t.Helper()
	for i, p := range f.running {
		if p != nil {
			select {
			case <-p.Exited():
			default:
				continue
			}
			if p.KilledBy(syscall.SIGKILL) {
				f.kills++
			} else {
				require.Equal(t, "exit status 3", p.Status(), "only the poison may crash a replica")
			}
		}
		f.running[i] = f.next.spawn(t)
		f.next.KillPoint = (f.next.KillPoint + 1) % killPoints
	}
}

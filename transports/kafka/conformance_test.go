package kafka_test

import (
	"context"
	"crypto/rand"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/transporttest"
)

func TestConformance(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	suite := func(t *testing.T, newBundle func(*testing.T) *testBundle) {
		transporttest.Run(t, func(t *testing.T) transporttest.Transport {
			t.Helper()
			b := newBundle(t)
			var shared network
			return transporttest.Transport{
				Publisher: kafka.NewPublisher(b.producer(t, shared.opt())).To(b.topic),
				NewMember: func(t testing.TB) transporttest.Member { return b.member(t, &shared) },
				Interrupt: func() (restore func()) {
					shared.cut()
					return shared.restore
				},
				Delete: func() { b.deleteTopic(t) },
			}
		}, transporttest.Features{
			Ordered: true, KeepsOrder: true, HeaderOrder: true, RepeatedHeaders: true, NilHeaders: true, BinaryHeaders: true, Tombstones: true,
			Positions: true, BrokerTime: true, Redelivered: true, Pause: true, Abort: true, Revoke: true,
			BinaryKeys: true, ReservedHeaders: true, Backlog: true, OversizedPayload: 2_000_000,
		})
	}
	t.Run("Kfake", func(t *testing.T) {
		t.Parallel()
		suite(t, func(t *testing.T) *testBundle { return setup(t, 4) })
	})
	t.Run("Kafka", func(t *testing.T) {
		t.Parallel()
		brokers := services.RealKafka(t)
		suite(t, func(t *testing.T) *testBundle { return setupOn(t, nil, brokers, 4) })
	})
}

// member returns a member that the test can crash or remove from the group. It connects through shared.
func (b *testBundle) member(t testing.TB, shared *network) transporttest.Member {
	n := network{through: shared}
	name := rand.Text()
	return transporttest.Member{
		Source: b.source(n.opt(), shortSession(), kgo.ClientID(name)),
		Abort:  n.cut,
		Revoke: func() { b.expel(t, name) },
	}
}

// expel removes the member with this client id from the group.
func (b *testBundle) expel(t testing.TB, clientID string) {
	t.Helper()
	described, err := b.admin.DescribeGroups(t.Context(), b.group)
	require.NoError(t, err)
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group = b.group
	for _, m := range described[b.group].Members {
		if m.ClientID == clientID {
			leaver := kmsg.NewLeaveGroupRequestMember()
			leaver.MemberID = m.MemberID
			req.Members = append(req.Members, leaver)
		}
	}
	require.NotEmpty(t, req.Members, "the member is not in the group")
	_, err = req.RequestWith(context.WithoutCancel(t.Context()), b.client)
	require.NoError(t, err)
}

package sqs_test

import (
	"sync/atomic"
	"testing"
	"time"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/transports/sqs"
	"github.com/semel-go/semel/transports/sqs/internal/sqstest"
	"github.com/semel-go/semel/transports/transporttest"
)

func TestConformance(t *testing.T) {
	t.Parallel()

	const visibility = 10 // the source's minimum
	const maxReceives = 10
	sqstest.EachKind(t, func(t *testing.T, fifo bool) {
		transporttest.Run(t, func(t *testing.T) transporttest.Transport {
			q := sqstest.NewQueue(t, sqstest.Spec{FIFO: fifo, Visibility: visibility, MaxReceives: maxReceives})
			var isDown atomic.Bool
			outage := sqstest.Fail(503, "ServiceUnavailable", func(string) bool { return isDown.Load() })
			return transporttest.Transport{
				Publisher: newPublisher(q.URL, outage),
				NewMember: func(testing.TB) transporttest.Member { return newMember(q, outage) },
				Interrupt: func() (restore func()) {
					isDown.Store(true)
					return func() { isDown.Store(false) }
				},
				Delete: func() {
					_, err := sqstest.Client().DeleteQueue(t.Context(), &awssqs.DeleteQueueInput{QueueUrl: &q.URL})
					require.NoError(t, err)
				},
			}
		}, transporttest.Features{
			Ordered: fifo, KeepsOrder: fifo, LimitedPerKey: fifo, Deduplicates: fifo,
			RepeatedHeaders: true, NilHeaders: true, BinaryHeaders: true, Tombstones: true,
			BrokerTime: true, Redelivered: true, Pause: true, Abort: true, Revoke: true,
			Lease: visibility * time.Second, MaxPayload: 780_000,
			BinaryKeys: true, ReservedHeaders: true, Backlog: true, DeliveryLimit: maxReceives, OversizedPayload: 2_000_000,
		})
	})
}

func newMember(q *sqstest.Queue, outage sqstest.Option) transporttest.Member {
	var aborted, revoked atomic.Bool
	return transporttest.Member{
		Source: newSource(sqs.SourceConfig{QueueURL: q.URL}, outage,
			sqstest.Fail(503, "ServiceUnavailable", func(string) bool { return aborted.Load() }),
			sqstest.Fail(400, "ReceiptHandleIsInvalid", func(action string) bool {
				return action == "ChangeMessageVisibilityBatch" && revoked.Load()
			})),
		Abort:  func() { aborted.Store(true) },
		Revoke: func() { revoked.Store(true) },
	}
}

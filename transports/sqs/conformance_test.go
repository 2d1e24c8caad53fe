package sqs_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/semel-go/semel/transports/sqs"
	"github.com/semel-go/semel/transports/sqs/internal/sqstest"
	"github.com/semel-go/semel/transports/transporttest"
)

func TestConformance(t *testing.T) {
	t.Parallel()

	const visibility = 10 // the source's minimum
	sqstest.EachKind(t, func(t *testing.T, fifo bool) {
		transporttest.Run(t, func(t *testing.T) transporttest.Transport {
			q := sqstest.NewQueue(t, sqstest.Spec{FIFO: fifo, Visibility: visibility})
			return transporttest.Transport{
				Publisher: newPublisher(q.URL),
				NewMember: func(testing.TB) transporttest.Member { return newMember(q) },
			}
		}, transporttest.Features{
			Ordered: fifo, KeepsOrder: fifo, LimitedPerKey: fifo, Deduplicates: fifo,
			RepeatedHeaders: true, NilHeaders: true, BinaryHeaders: true, Tombstones: true,
			BrokerTime: true, Redelivered: true, Pause: true, Abort: true, Revoke: true,
			Lease: visibility * time.Second, MaxPayload: 780_000,
		})
	})
}

func newMember(q *sqstest.Queue) transporttest.Member {
	var aborted, revoked atomic.Bool
	return transporttest.Member{
		Source: newSource(sqs.SourceConfig{QueueURL: q.URL},
			sqstest.Fail(503, "ServiceUnavailable", func(string) bool { return aborted.Load() }),
			sqstest.Fail(400, "ReceiptHandleIsInvalid", func(action string) bool {
				return action == "ChangeMessageVisibilityBatch" && revoked.Load()
			})),
		Abort:  func() { aborted.Store(true) },
		Revoke: func() { revoked.Store(true) },
	}
}

package sqs

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/semel-go/semel/internal/brokers/leasing"
)

const (
	// maxLease stays just within the 12 hours after a receive, beyond which SQS refuses a renewal.
	maxLease = 12*time.Hour - time.Minute

	// linger is how long answered messages wait for the other messages of their receive, so that one request
	// can delete or release all of them.
	linger = time.Second
)

var errLeaseEnded = errors.New("SQS hides a message for at most 12 hours")

// lease is the [leasing.Broker] for the messages of one receive. They are at most ten, so one request serves all.
// SQS hides a received message only for the visibility timeout, and then delivers it again.
//
// SQS gives out no message of a FIFO group while an earlier one is hidden. So order needs no
// coordination between leases: each delivers its own messages in order, without a gap.
type lease struct {
	run *run

	// ends is the time until which the lease can keep its messages hidden: see maxLease.
	ends time.Time
}

// startLease gives the messages of one receive to the holder. The argument asked is the time at which that
// receive began.
func (r *run) startLease(ctx context.Context, received []types.Message, asked time.Time) {
	l := lease{run: r, ends: asked.Add(maxLease)}
	batch := leasing.Batch{Broker: l, Ends: l.ends}
	for i := range received {
		m := &received[i]
		batch.Messages = append(batch.Messages, leasing.Received{
			Message:   r.source.message(ctx, m),
			NearLimit: r.settings.maxReceives > 0 && receiveCount(m) > r.settings.maxReceives/2,
			Handle:    aws.ToString(m.ReceiptHandle),
			Group:     cmp.Or(r.source.groupOf(m), aws.ToString(m.MessageId)),
		})
	}
	r.holder.Hold(ctx, batch)
}

func (l lease) Term() time.Duration { return l.run.settings.visibility }

func (l lease) Renew(ctx context.Context, handles []string) []error {
	timeout := min(l.Term(), time.Until(l.ends))
	if timeout < time.Second { // SQS takes whole seconds, and zero would release the messages
		return slices.Repeat([]error{errLeaseEnded}, len(handles))
	}
	return l.run.source.queue.hide(ctx, handles, timeout)
}

func (l lease) Acknowledge(ctx context.Context, handles []string) []error {
	return l.run.source.queue.delete(ctx, handles)
}

func (l lease) Release(ctx context.Context, handles []string) []error {
	return l.run.source.queue.release(ctx, handles)
}

func (lease) IsLost(err error) bool { return errors.Is(err, errLeaseEnded) || classify(err) == invalid }

func (l lease) WarnOfLoss(ctx context.Context, cause error) {
	l.run.source.health.Warn(ctx, "visibility timeout expired: SQS may redeliver the message", cause)
}

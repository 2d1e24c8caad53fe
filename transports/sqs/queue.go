package sqs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

const (
	// requestTimeout bounds a request of the source. The SDK sets no limit of its own.
	requestTimeout = 10 * time.Second

	// minVisibility is the least visibility timeout that the source uses, because a queue's own may be zero.
	// It leaves time for a renewal that is slow, or that fails and is repeated.
	minVisibility = 10 * time.Second
)

// queue makes the requests to one queue. It decides and repeats nothing.
type queue struct {
	client *awssqs.Client
	url    string
}

// settings holds the attributes of a queue that the source obeys.
type settings struct {
	visibility time.Duration

	// maxReceives is the number of receives after which the queue's redrive policy moves a message to a
	// dead-letter queue. It is 0 without such a policy.
	maxReceives int
}

func (q queue) settings(ctx context.Context) (settings, error) {
	attributes, err := q.attributes(ctx, types.QueueAttributeNameVisibilityTimeout, types.QueueAttributeNameRedrivePolicy)
	if err != nil {
		return settings{}, err
	}
	visibility, err := strconv.Atoi(attributes["VisibilityTimeout"])
	if err != nil {
		return settings{}, fmt.Errorf("read the visibility timeout: %w", err)
	}
	var policy struct{ MaxReceiveCount json.Number } // accepts the number with or without quotes
	_ = json.Unmarshal([]byte(attributes["RedrivePolicy"]), &policy)
	maxReceives, _ := strconv.Atoi(policy.MaxReceiveCount.String())
	return settings{visibility: max(time.Duration(visibility)*time.Second, minVisibility), maxReceives: maxReceives}, nil
}

func (q queue) backlog(ctx context.Context) (int64, error) {
	attributes, err := q.attributes(ctx, types.QueueAttributeNameApproximateNumberOfMessages)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(attributes["ApproximateNumberOfMessages"], 10, 64)
}

func (q queue) attributes(ctx context.Context, names ...types.QueueAttributeName) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	out, err := q.client.GetQueueAttributes(ctx, &awssqs.GetQueueAttributesInput{QueueUrl: &q.url, AttributeNames: names})
	if err != nil {
		return nil, q.withAddress(err)
	}
	return out.Attributes, nil
}

// receive asks for up to n messages with a long poll. The end of ctx does not cancel it: SQS can still give
// messages to a cancelled poll, and they would stay hidden for a whole visibility timeout.
func (q queue) receive(ctx context.Context, attemptID string, n int, wait, visibility time.Duration) ([]types.Message, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), wait+requestTimeout)
	defer cancel()
	in := &awssqs.ReceiveMessageInput{
		QueueUrl:              &q.url,
		MaxNumberOfMessages:   int32(n),
		WaitTimeSeconds:       seconds(wait),
		VisibilityTimeout:     seconds(visibility),
		MessageAttributeNames: []string{"All"},
		MessageSystemAttributeNames: []types.MessageSystemAttributeName{
			types.MessageSystemAttributeNameApproximateReceiveCount,
			types.MessageSystemAttributeNameSentTimestamp,
			types.MessageSystemAttributeNameMessageGroupId,
			types.MessageSystemAttributeNameMessageDeduplicationId,
			types.MessageSystemAttributeNameAWSTraceHeader,
			types.MessageSystemAttributeNameSenderId,
		},
	}
	if isFIFO(q.url) {
		in.ReceiveRequestAttemptId = &attemptID
	}
	out, err := q.client.ReceiveMessage(ctx, in)
	if err != nil {
		return nil, q.withAddress(err)
	}
	return out.Messages, nil
}

// hide sets the visibility timeout of up to ten messages. Zero releases them.
func (q queue) hide(ctx context.Context, handles []string, timeout time.Duration) []error {
	entries := make([]types.ChangeMessageVisibilityBatchRequestEntry, len(handles))
	for i, handle := range handles {
		entries[i] = types.ChangeMessageVisibilityBatchRequestEntry{Id: entryID(i), ReceiptHandle: aws.String(handle), VisibilityTimeout: seconds(timeout)}
	}
	out, err := q.client.ChangeMessageVisibilityBatch(ctx, &awssqs.ChangeMessageVisibilityBatchInput{QueueUrl: &q.url, Entries: entries})
	if err != nil {
		return slices.Repeat([]error{q.withAddress(err)}, len(entries))
	}
	return entryResults(len(entries), out.Successful, func(e types.ChangeMessageVisibilityBatchResultEntry) *string { return e.Id }, out.Failed)
}

func (q queue) release(ctx context.Context, handles []string) []error { return q.hide(ctx, handles, 0) }

func (q queue) delete(ctx context.Context, handles []string) []error {
	entries := make([]types.DeleteMessageBatchRequestEntry, len(handles))
	for i, handle := range handles {
		entries[i] = types.DeleteMessageBatchRequestEntry{Id: entryID(i), ReceiptHandle: aws.String(handle)}
	}
	out, err := q.client.DeleteMessageBatch(ctx, &awssqs.DeleteMessageBatchInput{QueueUrl: &q.url, Entries: entries})
	if err != nil {
		return slices.Repeat([]error{q.withAddress(err)}, len(entries))
	}
	return entryResults(len(entries), out.Successful, func(e types.DeleteMessageBatchResultEntry) *string { return e.Id }, out.Failed)
}

// send returns either the result of each entry, or the error of the whole request.
func (q queue) send(ctx context.Context, entries []types.SendMessageBatchRequestEntry) ([]error, error) {
	for i := range entries {
		entries[i].Id = entryID(i)
	}
	out, err := q.client.SendMessageBatch(ctx, &awssqs.SendMessageBatchInput{QueueUrl: &q.url, Entries: entries})
	if err != nil {
		return nil, q.withAddress(err)
	}
	return entryResults(len(entries), out.Successful, func(e types.SendMessageBatchResultEntry) *string { return e.Id }, out.Failed), nil
}

// withAddress names the queue's URL in the error of a request that got no answer, because the SDK does not.
// It omits the login and the query, which may hold secrets.
func (q queue) withAddress(err error) error {
	if !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	u, parseErr := url.Parse(q.url)
	if parseErr != nil {
		return err
	}
	return fmt.Errorf("no response for %s://%s%s: %w", u.Scheme, u.Host, u.Path, err)
}

func seconds(d time.Duration) int32 { return int32(d / time.Second) }

// Package sqstest gives tests queues on ElasticMQ, and clients that imitate the faults of SQS.
// Its clients have made-up credentials, and reach only loopback.
package sqstest

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go/middleware"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// Option changes a client.
type Option = func(*awssqs.Options)

type doer func(*http.Request) (*http.Response, error)

func (d doer) Do(r *http.Request) (*http.Response, error) { return d(r) }

// Client returns a client of the emulator in SEMEL_TEST_SQS. It does not retry, so each fault reaches its caller.
func Client(options ...Option) *awssqs.Client {
	endpoint := os.Getenv("SEMEL_TEST_SQS")
	transport := &http.Transport{MaxIdleConnsPerHost: 32}
	send := doer(func(r *http.Request) (*http.Response, error) {
		// The SDK closes a request's body when the answer begins. On loopback, the transport may not have
		// seen the body's end by then. It would close the connection, and lose the received messages.
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		return transport.RoundTrip(r)
	})
	if !regexp.MustCompile(`^http://127\.0\.0\.1:\d+$`).MatchString(endpoint) {
		endpoint = "http://127.0.0.1"
		send = func(*http.Request) (*http.Response, error) {
			return nil, errors.New("SEMEL_TEST_SQS is not http://127.0.0.1:PORT: use make test-full DIR=transports/sqs")
		}
	}
	return awssqs.New(awssqs.Options{
		Region: "elasticmq", BaseEndpoint: &endpoint, HTTPClient: send, Retryer: aws.NopRetryer{},
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: "made-up", SecretAccessKey: "made-up"}, nil
		}),
	}, options...)
}

// Intercept passes the requests of one type to f, which may call next to reach the emulator.
func Intercept[In, Out any](f func(in *In, next func() (*Out, error)) (*Out, error)) Option {
	step := middleware.InitializeMiddlewareFunc(rand.Text(), func(
		ctx context.Context, call middleware.InitializeInput, next middleware.InitializeHandler,
	) (middleware.InitializeOutput, middleware.Metadata, error) {
		in, ok := call.Parameters.(*In)
		if !ok {
			return next.HandleInitialize(ctx, call)
		}
		out, err := f(in, func() (*Out, error) {
			answer, _, err := next.HandleInitialize(ctx, call)
			out, _ := answer.Result.(*Out)
			return out, err
		})
		return middleware.InitializeOutput{Result: out}, middleware.Metadata{}, err
	})
	return func(o *awssqs.Options) {
		o.APIOptions = append(o.APIOptions, func(s *middleware.Stack) error { return s.Initialize.Add(step, middleware.Before) })
	}
}

// Fail answers a request with an error of SQS's JSON protocol, if when returns true for its action.
func Fail(status int, code string, when func(action string) bool) Option {
	return func(o *awssqs.Options) {
		next := o.HTTPClient
		o.HTTPClient = doer(func(r *http.Request) (*http.Response, error) {
			if !when(strings.TrimPrefix(r.Header.Get("X-Amz-Target"), "AmazonSQS.")) {
				return next.Do(r)
			}
			body := fmt.Sprintf(`{"__type":"com.amazonaws.sqs#%s","message":"injected"}`, code)
			header := http.Header{"X-Amzn-Query-Error": {code + ";Sender"}}
			return &http.Response{StatusCode: status, Header: header, Body: io.NopCloser(strings.NewReader(body))}, nil
		})
	}
}

// Observe calls f before each request.
func Observe(f func(action string)) Option {
	return Fail(0, "", func(action string) bool {
		f(action)
		return false
	})
}

// Spec describes a queue.
type Spec struct {
	FIFO bool

	// Visibility is in seconds.
	Visibility int

	// MaxReceives, if set, gives the queue a dead-letter queue.
	MaxReceives int
}

// Queue is deleted when its test ends.
type Queue struct {
	URL         string
	DeadLetters *Queue

	client *awssqs.Client
}

// NewQueue creates a queue. Without the emulator, the test is skipped, or fails (see [services.Missing]).
func NewQueue(tb testing.TB, spec Spec) *Queue {
	tb.Helper()
	if !services.IsGiven("SEMEL_TEST_SQS") {
		services.Missing(tb, "SEMEL_TEST_SQS is not set: use 'make test-full DIR=transports/sqs', which starts ElasticMQ")
	}
	q, name := &Queue{client: Client()}, rand.Text()
	attributes := map[string]string{"VisibilityTimeout": strconv.Itoa(spec.Visibility)}
	if spec.FIFO {
		name, attributes["FifoQueue"] = name+".fifo", "true"
	}
	if spec.MaxReceives > 0 {
		q.DeadLetters = NewQueue(tb, Spec{FIFO: spec.FIFO, Visibility: 600})
		attributes["RedrivePolicy"] = fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":%d}`, q.DeadLetters.attributes(tb)["QueueArn"], spec.MaxReceives)
	}
	out, err := q.client.CreateQueue(tb.Context(), &awssqs.CreateQueueInput{QueueName: &name, Attributes: attributes})
	require.NoError(tb, err)
	q.URL = *out.QueueUrl
	tb.Cleanup(func() { _, _ = q.client.DeleteQueue(context.Background(), &awssqs.DeleteQueueInput{QueueUrl: &q.URL}) })
	return q
}

// EachKind runs f as parallel subtests for a standard and a FIFO queue.
func EachKind(t *testing.T, f func(t *testing.T, fifo bool)) {
	for name, fifo := range map[string]bool{"Standard": false, "FIFO": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f(t, fifo)
		})
	}
}

func (q *Queue) attributes(tb testing.TB) map[string]string {
	tb.Helper()
	out, err := q.client.GetQueueAttributes(tb.Context(), &awssqs.GetQueueAttributesInput{QueueUrl: &q.URL, AttributeNames: []types.QueueAttributeName{"All"}})
	require.NoError(tb, err)
	return out.Attributes
}

// Len counts the visible and the hidden messages.
func (q *Queue) Len(tb testing.TB) (total int) {
	tb.Helper()
	attributes := q.attributes(tb)
	for _, name := range []string{"ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"} {
		n, err := strconv.Atoi(attributes[name])
		require.NoError(tb, err)
		total += n
	}
	return total
}

// Send sends a message as a producer without Semel does. On a FIFO queue its group is "group".
func (q *Queue) Send(tb testing.TB, body string, attributes map[string]string) {
	tb.Helper()
	in := &awssqs.SendMessageInput{QueueUrl: &q.URL, MessageBody: &body, MessageAttributes: map[string]types.MessageAttributeValue{}}
	for name, value := range attributes {
		in.MessageAttributes[name] = types.MessageAttributeValue{DataType: aws.String("String"), StringValue: &value}
	}
	if strings.HasSuffix(q.URL, ".fifo") {
		in.MessageGroupId, in.MessageDeduplicationId = aws.String("group"), aws.String(rand.Text())
	}
	_, err := q.client.SendMessage(tb.Context(), in)
	require.NoError(tb, err)
}

// Receive returns up to ten visible messages, without waiting.
func (q *Queue) Receive(tb testing.TB) []types.Message {
	tb.Helper()
	out, err := q.client.ReceiveMessage(tb.Context(), &awssqs.ReceiveMessageInput{
		QueueUrl: &q.URL, MaxNumberOfMessages: 10,
		MessageAttributeNames: []string{"All"}, MessageSystemAttributeNames: []types.MessageSystemAttributeName{"All"},
	})
	require.NoError(tb, err)
	return out.Messages
}

// Texts returns the text of each attribute.
func Texts(attributes map[string]types.MessageAttributeValue) map[string]string {
	texts := map[string]string{}
	for name, value := range attributes {
		texts[name] = aws.ToString(value.StringValue)
	}
	return texts
}

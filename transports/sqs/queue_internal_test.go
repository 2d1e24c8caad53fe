package sqs

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

// A queue's URL has a login, and the endpoint does not answer. The error names the queue without that login.
func TestQueue_AddressHasNoSecret(t *testing.T) {
	t.Parallel()

	q := queue{url: "http://user:s3cret@127.0.0.1:1/111/orders?token=s3cret"}

	require.EqualError(t, q.withAddress(context.DeadlineExceeded), "no response for http://127.0.0.1:1/111/orders: context deadline exceeded")
}

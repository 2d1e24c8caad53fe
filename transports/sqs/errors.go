package sqs

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

var (
	errNoClient = errors.New("the SQS client is nil")
	errNoResult = errors.New("the SQS response has no result for this entry")
)

// failure is the kind of an error from SQS.
type failure int

const (
	// uncertain is a timeout, a server error or an unknown error. The request may have taken effect.
	uncertain failure = iota

	// unavailable is throttling or a failure to connect. The content of the request did not matter.
	unavailable

	// refused needs an operator: the queue is missing, or credentials, a permission or a KMS key are wrong.
	refused

	// invalid means that SQS will never accept this message or receipt handle.
	invalid
)

// classify returns the kind of err. It returns uncertain for nil.
func classify(err error) failure {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return unavailable
	}
	answer, ok := errors.AsType[smithy.APIError](err)
	if !ok {
		return uncertain
	}
	code := strings.TrimPrefix(answer.ErrorCode(), "AWS.SimpleQueueService.")
	switch code {
	case "InvalidMessageContents", "InvalidParameterValue", "InvalidAttributeValue", "BatchRequestTooLong",
		"ReceiptHandleIsInvalid", "MessageNotInflight":
		return invalid
	}
	// SQS and KMS have four codes for throttling. They send them with the HTTP status of a refusal, so this
	// check comes before that of the status.
	if strings.Contains(code, "Throttl") || code == "OverLimit" {
		return unavailable
	}
	if response, ok := errors.AsType[*smithyhttp.ResponseError](err); ok {
		switch response.HTTPStatusCode() {
		case http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound:
			return refused
		}
	}
	return uncertain
}

// entryID names the entry at index i of a batch.
func entryID(i int) *string { return aws.String(strconv.Itoa(i)) }

// entryResults returns the result of each of a batch's n entries. Each entry can fail on its own, even
// though SQS answers the request with the status 200.
func entryResults[T any](n int, successful []T, idOf func(T) *string, failed []types.BatchResultErrorEntry) []error {
	byID := make(map[string]error, n)
	for _, entry := range successful {
		byID[aws.ToString(idOf(entry))] = nil
	}
	for _, entry := range failed {
		byID[aws.ToString(entry.Id)] = &smithy.GenericAPIError{
			Code:    aws.ToString(entry.Code),
			Message: fmt.Sprintf("%.150s", aws.ToString(entry.Message)), // it may quote a whole receipt handle
		}
	}
	results := make([]error, n)
	for i := range results {
		err, answered := byID[*entryID(i)]
		if !answered {
			err = errNoResult
		}
		results[i] = err
	}
	return results
}

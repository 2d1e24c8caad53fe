package rabbitmq

import (
	"errors"
	"regexp"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// ErrUnroutable is returned by [Publisher.Publish] for a message that the
// broker returned because no queue is bound for it. It is not permanent: an
// operator can add the binding. For a message that needs no subscriber, bind a
// classic queue with x-max-length 0, which discards it.
var ErrUnroutable = errors.New("no queue is bound for it")

// ErrExchangeRefused is returned by [Publisher.Publish] if the exchange is
// missing, internal, or not writable for the user. It is not permanent: an
// operator can correct the exchange or the permission.
var ErrExchangeRefused = errors.New("the broker refuses the exchange")

// ErrMessageRefused is returned by [Publisher.Publish] when the broker closes the
// channel because of one message, for example for a forbidden routing key. It is
// not permanent: an operator can change the broker's settings.
var ErrMessageRefused = errors.New("the broker refuses the message")

// ErrNotConfirmed is returned by [Publisher.Publish] when the broker nacks a
// message, for example because a queue is full or a node fails. The broker may
// still have stored the message.
var ErrNotConfirmed = errors.New("the broker did not confirm it: a subscriber's queue may be full, or its node may have failed")

// ErrPublisherClosed is returned by [Publisher.Publish] after [Publisher.Close].
var ErrPublisherClosed = errors.New("publisher is closed")

// ErrStream is returned by [Source.Run] for a queue of type stream.
var ErrStream = errors.New("the queue is a stream and keeps no consumer position, " +
	"so messages published while the consumer is stopped would be skipped: use a quorum or classic queue")

// errShared ends Run if the configuration requires order and the queue allows
// several active consumers.
var errShared = errors.New("the queue cannot be kept in order")

// errOccupied makes an exclusive consumer wait and retry.
var errOccupied = errors.New("another consumer may have the queue")

// errHandshakeCut replaces the client library's error if [handshakeCut] reports a network failure. Unlike a
// refusal, it never ends Run.
var errHandshakeCut = errors.New("the connection closed during the handshake")

// minRefusalDelay is less than the 3 s for which RabbitMQ is silent after a wrong password.
const minRefusalDelay = 2 * time.Second

// handshakeCut reports whether the network has ended a handshake, although err names a refusal.
//
// If the socket closes without an answer, the client library guesses ErrVhost or ErrCredentials. The first
// guess is wrong, because RabbitMQ refuses a virtual host with an answer of code 530. The second is wrong if
// the socket closed quickly, because RabbitMQ refuses a password only after a delay.
func handshakeCut(err error, took time.Duration) bool {
	return errors.Is(err, amqp.ErrVhost) || errors.Is(err, amqp.ErrCredentials) && took < minRefusalDelay
}

// queueUnavailable matches RabbitMQ's reasons for a 404 of a queue that exists.
var queueUnavailable = regexp.MustCompile(`^NOT_FOUND - (home node |failed to perform operation on )|' process is stopped by supervisor$`)

// refused reports whether the broker rejected the configuration, which only an
// operator can fix. Other errors may be temporary: a resource locked by a dying
// connection, a forced close, an internal error, a network failure.
func refused(err error) bool {
	if errors.Is(err, errShared) || errors.Is(err, ErrStream) {
		return true
	}
	// The client library also makes up errors with AMQP codes, and leaves Server false in them. They are not
	// the broker's answer, so only one of them counts as a refusal: see assumedRefusal.
	var e *amqp.Error
	if !errors.As(err, &e) || (!e.Server && !assumedRefusal(err)) {
		return false
	}
	// RabbitMQ uses 404, 530 and 541 both for a wrong configuration and for a temporary failure. Only its
	// text tells them apart.
	switch e.Code {
	case amqp.NotAllowed: // a missing or forbidden virtual host, unless it is a limit on connections or channels
		return !strings.Contains(e.Reason, ") is reached") && !strings.Contains(e.Reason, "reached the maximum")
	case amqp.InternalError: // a denied or removed feature, such as transient queues
		return strings.Contains(e.Reason, "Feature `") || strings.Contains(e.Reason, " is deprecated")
	case amqp.NotFound: // a missing queue or exchange, unless the queue is on a node that has failed
		return !queueUnavailable.MatchString(e.Reason)
	case amqp.AccessRefused, // credentials, permission
		amqp.PreconditionFailed, // declared before with other properties
		amqp.NotImplemented,     // for example, an unsupported consumer on a stream
		amqp.CommandInvalid:     // an exchange type that the broker lacks
		return true
	default:
		return false
	}
}

// assumedRefusal reports whether the client library inferred a refusal from a
// socket that closed long after the password was sent. A slow network can cause this too.
// It need not check the time: if the socket closed quickly, the error is already replaced by errHandshakeCut.
func assumedRefusal(err error) bool { return errors.Is(err, amqp.ErrCredentials) }

// hasCode reports whether the broker answered with code.
func hasCode(err error, code int) bool {
	var e *amqp.Error
	return errors.As(err, &e) && e.Server && e.Code == code
}

// preconditionReason returns the broker's explanation of a 406, or "" for any
// other error.
func preconditionReason(err error) string {
	var e *amqp.Error
	if !errors.As(err, &e) || !e.Server || e.Code != amqp.PreconditionFailed {
		return ""
	}
	return strings.TrimPrefix(e.Reason, "PRECONDITION_FAILED - ")
}

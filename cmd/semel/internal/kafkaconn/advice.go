package kafkaconn

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
)

// Advice returns a sentence on the setting that an operator must change after a Kafka client's error, or "".
func Advice(err error) string {
	switch {
	case errors.Is(err, kerr.MessageTooLarge), errors.Is(err, kerr.RecordListTooLarge):
		return "the event must fit both max.message.bytes of the topic and -kafka-batch-bytes"
	case errors.Is(err, kerr.UnsupportedCompressionType), errors.Is(err, kerr.UnsupportedForMessageFormat):
		return "the brokers may refuse the compression: give -kafka-compression none"
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return "grant the client Write on the topic"
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return "check the credentials of -kafka-login; for oauthbearer also -kafka-oauth-audience, -kafka-oauth-scopes and -kafka-oauth-extensions"
	case errors.Is(err, kerr.UnsupportedSaslMechanism), errors.Is(err, kerr.IllegalSaslState):
		return "this port of the brokers does not accept the mechanism of -kafka-login"
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return "name the CA of the brokers with -kafka-ca"
	case errors.As(err, new(x509.HostnameError)):
		return "-kafka and the brokers' advertised.listeners must use names that their certificates list"
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return "renew or correct the broker's certificate, or check this machine's clock"
	case isTLSAlert(err):
		return "the broker refused the TLS connection: give -kafka-cert a valid client certificate from a CA that it trusts"
	case errors.As(err, new(tls.RecordHeaderError)), errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		// A refused certificate can end here too, because the broker's reset can arrive before its TLS alert.
		return "if the brokers are running, check that -kafka-tls, -kafka-cert and -kafka-login match their port"
	}
	return ""
}

// isTLSAlert reports whether the peer has ended a TLS connection. Package tls exports no type for that.
func isTLSAlert(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "remote error"
}

// connectFailure keeps the error of the last connection, until another one succeeds.
// The client retries such errors silently, and then reports only a timeout.
// It is safe for concurrent use.
type connectFailure struct{ last atomic.Pointer[error] }

// OnBrokerConnect implements [kgo.HookBrokerConnect]. The client calls it after TLS and the login.
func (f *connectFailure) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	interrupted := errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
	if !interrupted { // A timeout or a cancellation must not overwrite the error that names the cause.
		f.last.Store(&err)
	}
}

// explain appends advice to a publisher's error. An outage often has no advice of its own, for example if it
// is only a timeout. explain then adds the error of the last connection, and the advice for that error.
func (f *connectFailure) explain(err error) error {
	advice := Advice(err)
	last := f.last.Load()
	if advice == "" && handler.IsUnavailable(err) && last != nil && *last != nil && !errors.Is(err, *last) {
		err = fmt.Errorf("%w; the last connection failed: %s", err, (*last).Error())
		advice = Advice(*last)
	}
	if advice == "" {
		return err
	}
	return fmt.Errorf("%w: %s", err, advice)
}

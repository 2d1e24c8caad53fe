package webhook

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
)

// This file converts the endpoint's response into the result that a [Publisher] gives to the relay. The table
// under "Sending" in the package comment lists the rules.

// longestDelay caps the Retry-After of one message, because later messages of
// its key wait too.
const longestDelay = time.Hour

// bodyWait is how long a response's body may take after its status. The body is read
// only to reuse the connection, which is not worth a longer wait.
const bodyWait = 50 * time.Millisecond

// checkResponse returns nil for any 2xx status, and otherwise an error for classify. It drains a small body so
// that the connection can be reused.
func checkResponse(resp *http.Response) error {
	giveUp := time.AfterFunc(bodyWait, func() { _ = resp.Body.Close() })
	defer giveUp.Stop()
	switch {
	case resp.StatusCode/100 == 2:
		const most = 64 << 10
		_, _ = io.CopyN(io.Discard, resp.Body, most)
		_ = resp.Body.Close()
		return nil
	case resp.StatusCode == http.StatusSwitchingProtocols:
		_ = resp.Body.Close()
		return handler.Permanent(errors.New("status 101 Switching Protocols: check the URL"))
	}
	err := httpbreaker.Check(resp)
	var statusErr *httpbreaker.StatusError
	if isUnrouted(resp.StatusCode) && errors.As(err, &statusErr) {
		err = statusErr // drops the mark of handler.Permanent, which Check gives to these statuses
	}
	if resp.StatusCode/100 != 3 {
		return err
	}
	if to, errURL := resp.Location(); errURL == nil { // resolved against the request URL
		return fmt.Errorf("%w: the location is at %q, and redirects are not followed: configure the endpoint's final URL", err, redacted(to))
	}
	return fmt.Errorf("%w: redirects are not followed", err)
}

// isUnrouted reports whether status may only mean that the route is missing for a while. A proxy or a
// maintenance page can send these statuses during a deployment of the endpoint.
func isUnrouted(status int) bool {
	return status == http.StatusNotFound || status == http.StatusMethodNotAllowed || status == http.StatusMisdirectedRequest
}

// classify records the result of a request in p.health, and marks err for the relay:
//
//   - [handler.Permanent]: a retry of this message cannot help.
//   - [handler.BrokerDown]: the request was not sent, so the message is not at fault.
//   - [handler.Unavailable]: several messages have failed in a row, so the endpoint is probably at fault.
//   - No mark: the attempt has failed, and the message may be at fault.
//
// A retryable failure also gets a symptom, such as its status. The relay uses the symptom to see whether
// an event fails in the same way as before.
func (p *Publisher) classify(msg *handler.Message, err error) error {
	if err == nil {
		p.health.answered()
		return nil
	}
	if errors.Is(err, breaker.ErrOpen) { // the retry budget, or a breaker in the Transport, has held the request back
		return handler.BrokerDown(err)
	}

	if lost, ok := asRequestError(err); ok { // there was no response
		err = relayhint.WithSymptom(relayhint.NoAnswer, withoutContextError(lost))
		unavailable := p.health.failed(msg.ID, 0, time.Now())
		switch {
		case lost.NotSent():
			return handler.BrokerDown(err)
		case unavailable:
			return handler.Unavailable(err)
		}
		return err
	}

	var statusErr *httpbreaker.StatusError
	hasStatus := errors.As(err, &statusErr)
	if hasStatus && handler.IsPermanent(err) && isRefusal(statusErr.StatusCode) {
		return p.refusal(msg.ID, statusErr)
	}

	// A permanent failure, such as status 400, does not count against the endpoint. Nor does an error that
	// is neither a status nor a lost request.
	if handler.IsPermanent(err) || !hasStatus {
		p.health.answered()
		return err
	}

	// The status is retryable. breaker.Of finds a breaker if httpbreaker blames the host, as for a 429 or a 503.
	delay, asked := handler.RetryDelay(err)
	delay = min(delay, longestDelay)
	unavailable := false
	if breaker.Of(err) == nil && !isUnrouted(statusErr.StatusCode) { // the endpoint is available and asks for a retry
		p.health.answered()
	} else {
		unavailable = p.health.failed(msg.ID, delay, time.Now())
	}

	// Start again from the bare status, because p.health decides about the marks, not httpbreaker.
	err = relayhint.WithSymptom(statusErr.StatusCode, statusErr)
	if asked {
		err = handler.RetryAfter(delay, err)
	}
	if unavailable {
		err = handler.Unavailable(err)
	}
	return err
}

func isRefusal(status int) bool {
	return status == http.StatusUnauthorized || status == http.StatusForbidden
}

var errCheckSecret = fmt.Errorf("%w: check that the secret matches the endpoint's", breaker.ErrRefused)

// refusal classifies a 401 or 403. After a few in a row the secret may be wrong, which is no fault of a message.
func (p *Publisher) refusal(id string, err *httpbreaker.StatusError) error {
	inARow := p.health.refused(id, err.StatusCode, time.Now())
	if inARow <= maxRefusals {
		return handler.Permanent(err)
	}
	if inARow == maxRefusals+1 {
		p.cfg.Logger.Error("destination endpoint is rejecting every request of the relay: credentials refused", slog.String("endpoint", p.to.redacted), slog.Any("error", err))
	}
	return handler.Unavailable(relayhint.WithSymptom(err.StatusCode, fmt.Errorf("%w: %w", err, errCheckSecret)))
}

// asRequestError finds the error of a request that got no response.
func asRequestError(err error) (lost *httpbreaker.RequestError, ok bool) {
	ok = errors.As(err, &lost)
	return lost, ok
}

// withoutContextError keeps only the text of an error that wraps a context error. The relay would mistake
// the context error for the end of its own attempt, and would not count the failure against the message.
func withoutContextError(lost *httpbreaker.RequestError) error {
	if errors.Is(lost, context.DeadlineExceeded) || errors.Is(lost, context.Canceled) {
		return errors.New(lost.Error())
	}
	return lost
}

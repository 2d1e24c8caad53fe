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

// longestDelay caps the Retry-After of one message, because later messages of
// its key wait too.
const longestDelay = time.Hour

// bodyWait is how long a response's body may take after its status. The body is read
// only to reuse the connection, which is not worth a longer wait.
const bodyWait = 50 * time.Millisecond

// checkResponse returns nil for any 2xx status. It drains a small body so that
// the connection can be reused.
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
		err = statusErr // without the mark "permanent"
	}
	if resp.StatusCode/100 != 3 {
		return err
	}
	if to, errURL := resp.Location(); errURL == nil { // resolved against the request URL
		return fmt.Errorf("%w: the location is %q, and redirects are not followed: configure that URL if it is correct", err, redacted(to))
	}
	return fmt.Errorf("%w: redirects are not followed", err)
}

// isUnrouted reports whether a proxy or a maintenance page may answer with status
// while the endpoint is deployed.
func isUnrouted(status int) bool {
	return status == http.StatusNotFound || status == http.StatusMethodNotAllowed || status == http.StatusMisdirectedRequest
}

// classify marks err as a permanent failure, a failed attempt, or an
// unavailable endpoint.
func (p *Publisher) classify(msg *handler.Message, err error) error {
	if err == nil {
		p.health.answered()
		return nil
	}
	if errors.Is(err, breaker.ErrBudget) {
		return handler.BrokerDown(err)
	}
	if lost, ok := asRequestError(err); ok {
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
	if handler.IsPermanent(err) || !hasStatus {
		p.health.answered()
		return err
	}
	delay, asked := handler.RetryDelay(err)
	delay = min(delay, longestDelay)
	unavailable := false
	if breaker.Of(err) == nil && !isUnrouted(statusErr.StatusCode) { // the endpoint is available and asks for a retry
		p.health.answered()
	} else {
		unavailable = p.health.failed(msg.ID, delay, time.Now())
	}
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
		p.cfg.Logger.Error("endpoint rejects every request: credentials refused", slog.String("endpoint", p.to.redacted), slog.Any("error", err))
	}
	return handler.Unavailable(relayhint.WithSymptom(err.StatusCode, fmt.Errorf("%w: %w", err, errCheckSecret)))
}

// asRequestError finds the error of a request that got no response.
func asRequestError(err error) (lost *httpbreaker.RequestError, ok bool) {
	ok = errors.As(err, &lost)
	return lost, ok
}

// withoutContextError hides a wrapped context error. The caller would mistake
// it for the end of its own attempt, and not count it against the message.
func withoutContextError(lost *httpbreaker.RequestError) error {
	if errors.Is(lost, context.DeadlineExceeded) || errors.Is(lost, context.Canceled) {
		return errors.New(lost.Error())
	}
	return lost
}

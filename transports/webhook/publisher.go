package webhook

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/msgrow"
)

var _ handler.LimitedPublisher = (*Publisher)(nil)

// ErrBehindFailed is the error of a message that was not sent because an earlier one of
// its key in the same call failed. It is not permanent.
var ErrBehindFailed = errors.New("an earlier message with the same key failed")

// Publisher posts messages to one endpoint, with Standard Webhooks signatures.
// Create one with [NewPublisher]. It is safe for concurrent use.
type Publisher struct {
	described

	to     address
	cfg    PublisherConfig
	signer *standard // makes the Standard Webhooks signatures
	http   *httpbreaker.Transport

	// slots holds one element for each request in flight.
	slots chan struct{}

	// health tells an unavailable endpoint from failing messages, and may hold requests back.
	health health
}

// described tells a relay the publisher's destination. The alias keeps the embedded field out of the API.
type described = relayhint.Description

// NewPublisher returns a publisher that posts to url. The URL must use https,
// unless its host is loopback or [PublisherConfig.AllowPlain] is set. secret is
// a shared secret of at least 24 bytes in base64 (whsec_ is optional), or a
// private key (whsk_). A user and password in url are sent as Authorization.
// Errors show only the scheme and host of url.
//
// The publisher trusts url: it dials any address, including those of your own network. For the URLs
// of customers, set a [PublisherConfig.Transport] that refuses those, as docs/guides/webhooks.md shows.
func NewPublisher(url, secret string, cfg PublisherConfig) (*Publisher, error) {
	cfg = cfg.withDefaults()
	signer := &standard{}
	to, err := parseAddress(url, cfg.AllowPlain)
	secretsErr := signer.addSigning(slices.Concat([]string{secret}, cfg.MoreSecrets))
	if err := errors.Join(err, secretsErr, cfg.validate()); err != nil {
		return nil, fmt.Errorf("create webhook publisher: %w", err)
	}
	return &Publisher{
		described: describe(to), to: to, cfg: cfg, signer: signer, slots: make(chan struct{}, cfg.Concurrency),
		http: httpbreaker.New(httpbreaker.Config{
			Base:           cfg.Transport,
			RequestTimeout: -1, // send sets a timeout for each request
			RateLimitWait:  -1, // health decides whether a Retry-After concerns one event or all
			Name:           func(*http.Request) string { return to.redacted },
			// The breaker never opens. health tracks the failures by
			// message, so that one failing event cannot block the rest.
			// With negative Refusals, refused credentials do not open it either.
			Breaker: breaker.Config{Failures: math.MaxUint32, Refusals: -1},
			Logger:  cfg.Logger,
		}),
	}, nil
}

func describe(to address) described {
	name := relayhint.Endpoint(to.url)
	return relayhint.Describe(relayhint.KnownDestination{Name: name, Path: to.url.Path, Place: func(*handler.Message) string { return to.redacted }})
}

// AtOnce implements [handler.LimitedPublisher].
func (p *Publisher) AtOnce() int { return p.cfg.Concurrency }

// AttemptTimeout implements [handler.SlowPublisher]. It returns 1.25 times
// RequestTimeout, so a whole RequestTimeout fits into the 90% of an attempt that a request may use.
func (p *Publisher) AttemptTimeout() time.Duration { return p.cfg.RequestTimeout * 5 / 4 }

// CloseIdleConnections closes idle connections, if the Transport supports it.
func (p *Publisher) CloseIdleConnections() { p.http.CloseIdleConnections() }

// Publish implements [handler.Publisher]. It sends each message after the
// previous one of its key is confirmed. After a failure, the later messages of
// that key get [ErrBehindFailed]. Different keys are sent concurrently.
//
// The package documentation lists the result of each response. If
// [handler.IsUnavailable] is true for an error, the endpoint is unavailable and
// the message is not at fault.
func (p *Publisher) Publish(ctx context.Context, msgs []*handler.Message) []error {
	errs := make([]error, len(msgs))
	if len(msgs) == 1 {
		errs[0] = p.publish(ctx, msgs[0])
		return errs
	}
	var sending sync.WaitGroup
	for _, group := range groupByKey(msgs) {
		sending.Go(func() {
			failed := false
			for _, i := range group {
				if failed {
					errs[i] = publishError(msgs[i], ErrBehindFailed)
					continue
				}
				errs[i] = p.publish(ctx, msgs[i])
				failed = errs[i] != nil
			}
		})
	}
	sending.Wait()
	return errs
}

// groupByKey groups the indexes of msgs by key. Each message without a key
// forms its own group.
func groupByKey(msgs []*handler.Message) [][]int {
	var groups [][]int
	byKey := map[string]int{}
	for i, msg := range msgs {
		if msg == nil || len(msg.Key) == 0 {
			groups = append(groups, []int{i})
			continue
		}
		at, known := byKey[string(msg.Key)]
		if !known {
			at = len(groups)
			byKey[string(msg.Key)] = at
			groups = append(groups, nil)
		}
		groups[at] = append(groups[at], i)
	}
	return groups
}

// publish sends one message. If no slot becomes free, or p.health holds the request back, the message is not
// at fault. Its error then has the mark [handler.BrokerDown].
func (p *Publisher) publish(ctx context.Context, msg *handler.Message) error {
	if msg == nil {
		return handler.Permanent(errors.New("publish to a webhook: message is nil"))
	}
	msg = new(msgrow.Copy(msg)) // the transport may read the request after RoundTrip has returned, and p.health keeps ids
	r, err := p.request(msg)
	if err != nil {
		return publishError(msg, handler.Permanent(err))
	}
	if err := p.acquireSlot(ctx); err != nil {
		return publishError(msg, handler.BrokerDown(err))
	}
	defer func() { <-p.slots }()
	if err := p.health.admit(msg.ID, time.Now()); err != nil {
		return publishError(msg, handler.BrokerDown(fmt.Errorf("%s %w", p.to.redacted, err)))
	}
	return publishError(msg, p.send(ctx, r, msg))
}

// acquireSlot waits until fewer than Concurrency requests are in flight. It waits for at most half of the time
// that ctx has left. A request with less time could time out although the endpoint is healthy.
func (p *Publisher) acquireSlot(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	select {
	case p.slots <- struct{}{}:
		return nil
	default:
	}
	var late <-chan time.Time
	if deadline, ok := ctx.Deadline(); ok {
		timer := time.NewTimer(time.Until(deadline) / 2)
		defer timer.Stop()
		late = timer.C
	}
	select {
	case p.slots <- struct{}{}:
		return nil
	case <-late:
		return fmt.Errorf("wait for one of %d requests to end: publish fewer messages at once, or increase Concurrency", p.cfg.Concurrency)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// errSlow ends a request that takes too long.
var errSlow = errors.New("request timeout")

// send makes one request and classifies its result.
func (p *Publisher) send(ctx context.Context, r *http.Request, msg *handler.Message) error {
	timeout := p.cfg.RequestTimeout
	if deadline, ok := ctx.Deadline(); ok {
		// End before the attempt does: a relay treats an expired attempt as an outage.
		timeout = min(timeout, time.Until(deadline)*9/10)
	}
	if err := p.signer.signAll(r.Header, msg.Payload, p.cfg.Clock()); err != nil {
		return handler.Permanent(err)
	}
	timed, cancel := context.WithTimeoutCause(ctx, timeout, errSlow)
	defer cancel()
	resp, err := p.http.RoundTrip(r.WithContext(timed))
	if err == nil {
		err = checkResponse(resp)
	}

	// If the request got no response, say which deadline has ended it: the caller's, or the request's own.
	// A request that the Transport held back until then keeps its error, which says that it was not sent.
	if lost, ok := asRequestError(err); ok && !errors.Is(err, breaker.ErrOpen) {
		switch {
		case ctx.Err() != nil:
			return handler.Unavailable(fmt.Errorf("%s: %w", lost.Target, context.Cause(ctx)))
		case errors.Is(context.Cause(timed), errSlow):
			slow := *lost // copy, because the error may be shared
			slow.Err = fmt.Errorf("no complete response in %s", timeout.Round(time.Millisecond))
			err = &slow
		}
	}
	return p.classify(msg, err)
}

// publishError adds the message id to err.
func publishError(msg *handler.Message, err error) error {
	if err == nil {
		return nil
	}
	if msg == nil {
		return fmt.Errorf("publish to a webhook: %w", err)
	}
	return fmt.Errorf("publish message %.255q: %w", msg.ID, err)
}

package kafkaconn

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/oauth2"
	"golang.org/x/sync/semaphore"
)

const (
	// tokenTimeout bounds a request for a token.
	tokenTimeout = 10 * time.Second

	// tokenRetryDelay protects a failing endpoint from the client's quick reconnects.
	tokenRetryDelay = 2 * time.Second

	// doubtfulTokenAge is how long a token is reused if its lifetime is unknown, or if a
	// broker has refused it. Some providers charge for each token.
	doubtfulTokenAge = time.Minute
)

// tokenCache shares one token among all connections. It is safe for concurrent use.
//
// Unlike the cache of package oauth2, it renews a token after three quarters of its lifetime,
// and keeps using the old token while the renewal fails. So a short outage of the token endpoint stops nothing.
type tokenCache struct {
	request func(context.Context) (*oauth2.Token, error)

	// refused is set if a broker has refused a login since the last request.
	refused atomic.Bool

	// lock lets one caller at a time request a token, and guards the fields below. Unlike a mutex, it lets a
	// caller stop waiting when its context ends.
	lock      *semaphore.Weighted
	token     *oauth2.Token
	err       error // err is the result of the last request.
	requested time.Time
	renewAt   time.Time
}

func newTokenCache(request func(context.Context) (*oauth2.Token, error)) *tokenCache {
	return &tokenCache{request: request, lock: semaphore.NewWeighted(1)}
}

// get returns a token for a login. It first renews the token if that is due, or if a broker has refused a
// login and the last request is at least doubtfulTokenAge old.
func (c *tokenCache) get(ctx context.Context) (string, error) {
	if err := c.lock.Acquire(ctx, 1); err != nil {
		return "", err
	}
	defer c.lock.Release(1)
	if !time.Now().Before(c.renewAt) || c.refused.Load() && time.Since(c.requested) >= doubtfulTokenAge {
		c.renew(ctx)
	}
	if c.err != nil && !c.token.Valid() {
		return "", c.err
	}
	return c.token.AccessToken, nil
}

// renew requests a token, and sets the time of the next request. After an error, the old token stays.
// The caller holds c.lock.
func (c *tokenCache) renew(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	c.refused.Store(false)
	token, err := c.request(ctx)
	now := time.Now()
	c.err, c.requested = err, now
	switch {
	case err != nil:
		c.renewAt = now.Add(tokenRetryDelay)
	case token.Expiry.IsZero():
		token.Expiry = now.Add(doubtfulTokenAge)
		c.token, c.renewAt = token, token.Expiry
	default:
		c.token, c.renewAt = token, now.Add(token.Expiry.Sub(now)/4*3)
	}
}

// OnBrokerConnect implements [kgo.HookBrokerConnect]. It notes a refused login, so that get renews the token
// early. A provider may revoke a token, or replace its signing key, long before the token expires.
func (c *tokenCache) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if errors.Is(err, kerr.SaslAuthenticationFailed) {
		c.refused.Store(true)
	}
}

package idempotency

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/msgrow"
)

// A key and a scope are stored whole, so both must fit into an index entry.
const maxKey, maxScope = 255, 255

// request is an HTTP request, with the values that all its attempts share.
type request struct {
	original *http.Request
	body     []byte
	reserved reservation // the request's share of Config.MaxBuffered
	counted  sync.Once   // see count

	// form stands for the body, if outer middleware has consumed that by parsing a form.
	form []byte

	// copies are the clones of original that were passed to the handler and to the functions of Config.
	// removeUploads deletes their temporary files.
	copies []*http.Request

	key   string
	scope []byte // the account that owns the key, from Config.Scope

	// keyless is set if the client sent no key, so that key is a random one. The row of such a request
	// keeps only the status of the response, and expires at once.
	keyless bool

	// fingerprint tells two requests with one key apart. It leaves out the headers, because
	// a repeat may have a new token or trace.
	fingerprint dedup.ID

	// custom is a second fingerprint, from Config.Fingerprint, or "". A repeat needs to match only one of
	// the two.
	custom string
}

// read fills in the key, the body, the scope and the fingerprints of req from req.original.
func (k *Keys) read(ctx context.Context, w http.ResponseWriter, req *request) (err error) {
	r := req.original
	req.key, err = k.headerKey(r)
	if err != nil {
		return err
	}
	req.body, err = req.readBody(ctx, w, int64(k.cfg.MaxBody))
	if errors.Is(err, errConsumed) { // if outer middleware has parsed a form, that form stands for the body
		req.form, err = describeForm(r, int64(k.cfg.MaxBody))
		err = cmp.Or(err, req.reserved.grow(int(max(r.ContentLength, 0))))
	}
	if err != nil {
		return err
	}

	if req.key == "" {
		// Without the header, the key comes from Config.FallbackKey, or is random if Config.AllowMissingKey is set.
		req.key, req.keyless, err = k.otherKey(ctx, req)
		if err != nil {
			return err
		}
	}
	req.scope = []byte(k.cfg.Scope(req.copy(ctx)))
	if len(req.scope) == 0 || len(req.scope) > maxScope {
		return fmt.Errorf("the result of Scope has %d bytes, but needs 1 to %d: authenticate requests before this handler", len(req.scope), maxScope)
	}

	// Count the body's memory towards its account. One account may use only half of Config.MaxBuffered.
	if err := req.reserved.assign(string(req.scope)); err != nil {
		return fmt.Errorf("account %q: %w", req.scope, err)
	}
	req.fingerprint, req.custom = req.defaultFingerprint(), k.customFingerprint(ctx, req)
	return nil
}

// count increments the counter of an outcome, once for each request. A request whose handler is stuck is
// counted as failed at that time, and must not count again when it ends.
func (req *request) count(outcome *atomic.Int64) { req.counted.Do(func() { outcome.Add(1) }) }

// copy returns the request with ctx and an unread body.
func (req *request) copy(ctx context.Context) *http.Request {
	r := req.original.Clone(ctx)
	if r.Body != http.NoBody {
		r.Body = io.NopCloser(bytes.NewReader(req.body))
	}
	req.copies = append(req.copies, r)
	return r
}

// copyForSetting returns a copy for [Config.FallbackKey] or [Config.Fingerprint]. If outer middleware has
// consumed the body, reads of the copy's body fail. With an empty body, those functions would give all
// forms the same key or fingerprint.
func (req *request) copyForSetting(ctx context.Context) *http.Request {
	r := req.copy(ctx)
	if req.form != nil {
		r.Body = io.NopCloser(consumedBody{})
	}
	return r
}

type consumedBody struct{}

func (consumedBody) Read([]byte) (int, error) { return 0, errConsumed }

// routeOf names a request for operators, by its pattern or else its method. It avoids the path, which
// could hold a secret.
func routeOf(r *http.Request) string {
	return msgrow.MakeStorable(fmt.Sprintf("%.200s", cmp.Or(r.Pattern, r.Method)))
}

// readBody reads at most limit bytes, and counts them towards [Config.MaxBuffered]. It returns
// [errConsumed] if outer middleware has already read or closed the body.
func (req *request) readBody(ctx context.Context, w http.ResponseWriter, limit int64) ([]byte, error) {
	r := req.original
	if r.ContentLength > limit {
		return nil, bodyTooLarge(limit)
	}
	if r.Body == nil { // only in a request that a test has built
		return nil, nil
	}
	defer interruptReads(ctx, w)()
	body, err := req.reserved.readAll(http.MaxBytesReader(w, r.Body, limit))
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, bodyTooLarge(tooLarge.Limit) // outer middleware may have a lower limit
	}
	switch {
	case errors.Is(err, errOverloaded):
		return nil, err
	case errors.Is(err, http.ErrBodyReadAfterClose):
		return nil, errConsumed
	case errors.Is(err, os.ErrDeadlineExceeded), // also after the server's own ReadTimeout
		err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		return nil, refuse(http.StatusRequestTimeout, "The body did not arrive in time.")
	case err != nil:
		return nil, refuse(http.StatusBadRequest, "The body is incomplete.")
	case len(body) == 0 && (r.ContentLength > 0 || len(r.PostForm) > 0 || r.MultipartForm != nil):
		return nil, errConsumed
	}
	return body, nil
}

func bodyTooLarge(limit int64) error {
	return refuse(http.StatusRequestEntityTooLarge, fmt.Sprintf("The body must have at most %d bytes.", limit))
}

// interruptReads makes reads of the body fail when ctx ends, until stop is called. It sets the read
// deadline only at that moment, because setting it in advance would replace a shorter ReadTimeout of the server.
func interruptReads(ctx context.Context, w http.ResponseWriter) (stop func()) {
	interrupted := make(chan struct{})
	prevent := context.AfterFunc(ctx, func() {
		defer close(interrupted)
		_ = http.NewResponseController(w).SetReadDeadline(time.Now()) // without support, only ReadTimeout applies
	})
	return func() {
		if !prevent() {
			<-interrupted // w must not be used after the request
		}
	}
}

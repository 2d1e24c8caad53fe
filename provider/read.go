package provider

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/typed"
)

var errWriteInRead = errors.New("a read is repeated in each attempt, so it must be a GET without a Body: use a Call for a request with an effect, " +
	"or let Transport.HasEffect return false for a search that needs another method")

// Read fetches the current state of a resource for each message. T is the type of the message's payload, and R
// that of the result. Set Then and one of Request and Fetch, and then call [Read.At].
//
// Nothing is stored, so each attempt fetches again. If T has a method Validate() error, it runs before the
// request, and an invalid message becomes a dead letter.
//
// # Two reads of one resource
//
// Two messages can fetch the same resource at once, and the one with the older state can commit
// last. To prevent that, give both messages the same key, and their consumer the ordering
// inbox.ViaInbox. Alternatively, let Then leave a row unchanged if it already has a newer version
// from the provider.
type Read[T, R any] struct {
	// Request builds the HTTP request, which must follow the rules described for [Get].
	Request func(value T) Request

	// Fetch is used instead of Request for an SDK, for another protocol, or for several requests
	// with [Get]. It must have no side effects. Return an error that wraps [ErrNotFound] only if
	// the resource itself is missing.
	Fetch func(ctx context.Context, value T) (R, error)

	// Then records the result in the message's transaction. The rules for a [handler.Func] apply to
	// it.
	Then func(ctx context.Context, tx pgx.Tx, value T, result R, msg *handler.Message) error

	// NotFound runs instead of Then if the resource does not exist: see [ErrNotFound]. If the resource may
	// still appear, return an error, and the message is retried. If NotFound is nil, the message becomes a
	// dead letter.
	NotFound func(ctx context.Context, tx pgx.Tx, value T, msg *handler.Message) error
}

// At returns the handler that reads from p. It does no I/O.
//
// It panics if r is incomplete, or if JSON cannot set each field of the result of a Request.
func (r Read[T, R]) At(p *Provider) Handler[T] {
	fetch, err := r.bind(p)
	if err != nil {
		panic(fmt.Sprintf("provider: %T: %v", r, err))
	}
	return Handler[T]{typed.NewHandler(func(ctx context.Context, value T, _ *handler.Message) (handler.Func, error) {
		result, err := fetch(ctx, value)
		isMissing := errors.Is(err, ErrNotFound)
		switch {
		case isMissing && r.NotFound == nil:
			return nil, handler.Permanent(fmt.Errorf("%w; if that is expected, set Read.NotFound", err))
		case err != nil && !isMissing:
			return nil, err
		}
		return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			if isMissing {
				return r.NotFound(ctx, tx, value, msg)
			}
			return r.Then(ctx, tx, value, result, msg)
		}, nil
	})}
}

// bind returns the function that fetches a result from p.
func (r Read[T, R]) bind(p *Provider) (func(context.Context, T) (R, error), error) {
	switch {
	case p == nil:
		return nil, errors.New("the provider is nil")
	case (r.Request == nil) == (r.Fetch == nil):
		return nil, errors.New("set exactly one of Request and Fetch")
	case r.Then == nil:
		return nil, errors.New("set Then, which gets the result")
	case r.Fetch != nil:
		return func(ctx context.Context, value T) (R, error) { return r.runFetch(ctx, p, value) }, nil
	case p.cfg.URL == "":
		return nil, errors.New("a request needs Config.URL")
	}
	if err := typed.CheckFields(reflect.TypeFor[R]()); err != nil {
		return nil, fmt.Errorf("its result %w", err)
	}
	results, err := newResultType[R]()
	return func(ctx context.Context, value T) (R, error) { return get(ctx, p, results, r.Request(value)) }, err
}

func (r Read[T, R]) runFetch(ctx context.Context, p *Provider, value T) (result R, err error) {
	err = p.guard(ctx, func(ctx context.Context) (err error) {
		result, err = r.Fetch(ctx, value)
		if errors.Is(err, ErrNotFound) {
			return handler.Permanent(err) // the provider has responded, so its breaker must count no failure
		}
		return err
	})
	return result, err
}

// Get fetches a resource from p and decodes it, for example in [Call.WasItDone] or [Read.Fetch]. It uses the
// provider's circuit breaker, rate and login. Do not call it while you hold a transaction.
//
// The request must be a GET, unless Transport.HasEffect in the provider's [Config] returns false
// for it. The response must be a 2xx that matches R, as for a [Call]. After a 404, the error wraps
// [ErrNotFound]. Return other errors as they are, so that the message is retried or waits as it
// should.
//
// Get fails in [Call.Send], because the call ledger would store its result, and a retry would not
// see the current state.
func Get[R any](ctx context.Context, p *Provider, r Request) (result R, err error) {
	results, err := newResultType[R]()
	switch {
	case err != nil:
		return result, refuse(err)
	case ctx.Value(sendKey{}) != nil:
		return result, refuse(errReadInCall)
	case p.cfg.URL == "":
		return result, refuse(errors.New("the provider has no Config.URL"))
	}
	return get(ctx, p, results, r)
}

func get[R any](ctx context.Context, p *Provider, results *resultType[R], r Request) (none R, err error) {
	req, _, err := p.newRequest(ctx, r, http.MethodGet)
	if err != nil {
		return none, refuse(err)
	}
	if !p.onlyReads(req) {
		return none, refuse(errWriteInRead)
	}
	resp, err := p.exchange(req, http.StatusNotFound)
	switch {
	case err != nil:
		return none, err
	case resp.refusal != nil && (resp.isHTML() || !handler.IsPermanent(resp.refusal)):
		return none, resp.refusal
	case resp.refusal != nil:
		return none, fmt.Errorf("%w: %w", ErrNotFound, resp.refusal)
	case resp.isHTML():
		return none, resp.pageError()
	}
	result, err := results.fromResponse(ctx, resp)
	if err != nil {
		return none, resp.misfitError(err)
	}
	return result, nil
}

func (p *Provider) onlyReads(req *http.Request) bool {
	if hasEffect := p.cfg.Transport.HasEffect; hasEffect != nil && !hasEffect(req) {
		return true
	}
	return req.Method == http.MethodGet && req.ContentLength == 0
}

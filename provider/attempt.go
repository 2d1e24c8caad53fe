package provider

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/provider/request"
)

var (
	errReadInCall = errors.New("a Call stores its result, so a retry would not see the current state: " +
		"fetch with a Read, and send a GET that has an effect in Send, through SDKClient")
	errNoKeyInBody = errors.New("KeyInBody is set, but neither its body nor its path contains the idempotency key: " +
		"send the key of RequestWithKey unchanged, or derive the value that you send in Options.Key")
	errOwnKey = errors.New("its Header has another idempotency key than the ledger's: remove it, and derive your own key in Options.Key")
)

// attempt is one attempt of a message to make its call. The ledger decides whether it sends, asks or only
// loads the result.
type attempt[T, R any] struct {
	*boundCall[T, R]

	value T

	// own is the result that this attempt has given to the ledger, or nil.
	own *kept[R]
}

// prepare is the typed.Prepare of a call.
func (b *boundCall[T, R]) prepare(ctx context.Context, value T, msg *handler.Message) (handler.Func, error) {
	a := &attempt[T, R]{boundCall: b, value: value}
	outcome, err := a.run(ctx, msg)
	switch {
	case errors.Is(err, handler.ErrCallUnknown):
		return nil, fmt.Errorf("%w%s", err, b.results.advice())
	case err != nil, !outcome.Called, b.Then == nil:
		return nil, err
	}

	result, err := a.resultOf(ctx, outcome.Result)
	if err != nil {
		return nil, handler.Permanent(fmt.Errorf("call %q is done and is not repeated, but its stored result does not fit: %w; "+
			"deploy a result type that reads it, or correct an operator's result with semel calls resolve%s", b.step, err, b.results.advice()))
	}
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		return b.Then(ctx, tx, value, result, msg)
	}, nil
}

func (a *attempt[T, R]) run(ctx context.Context, msg *handler.Message) (calls.Optional, error) {
	if a.If != nil {
		send := func(ctx context.Context, key string, _ T) ([]byte, error) { return a.send(ctx, key) }
		return calls.StepIf(a.provider.ledger, a.step, a.If, send, a.ledgerOptions())(ctx, a.value, msg)
	}
	stored, err := a.provider.ledger.Do(ctx, msg, a.step, a.send, a.ledgerOptions())
	return calls.Optional{Called: true, Result: stored}, err
}

func (a *attempt[T, R]) ledgerOptions() calls.Options {
	o := a.options
	if a.WasItDone != nil {
		o.WasItDone = a.ask
	}
	return o
}

// resultOf returns the value of the ledger's result, which may be that of another attempt or of an operator.
func (a *attempt[T, R]) resultOf(ctx context.Context, stored []byte) (R, error) {
	if a.own != nil && bytes.Equal(a.own.stored, stored) {
		return a.own.result, nil
	}
	result, err := a.results.load(ctx, stored)
	if err != nil || a.Step != "" { // a program that has moved over may have stored whole responses, with further keys
		return result, err
	}
	return result, a.results.checkRenamed(stored)
}

// send is the [calls.Func] of the call.
func (a *attempt[T, R]) send(ctx context.Context, key string) ([]byte, error) {
	send := a.sendRequest
	if a.Send != nil {
		send = a.runSend
	}
	own, err := send(ctx, key)
	if err != nil {
		return nil, err
	}
	a.own = &own
	return own.stored, nil
}

// sendKey marks the context of [Call.Send].
type sendKey struct{}

func (a *attempt[T, R]) runSend(ctx context.Context, key string) (kept[R], error) {
	var result R
	err := a.provider.guard(context.WithValue(ctx, sendKey{}, true), func(ctx context.Context) (err error) {
		result, err = a.Send(ctx, key, a.value)
		return err
	})
	if err != nil {
		return kept[R]{}, err
	}
	own, err := a.results.keepReturned(result)
	if err != nil {
		return own, request.Unusable(fmt.Errorf("the function Send has succeeded, but its result cannot be stored: %w", err))
	}
	return own, nil
}

func (a *attempt[T, R]) sendRequest(ctx context.Context, key string) (none kept[R], err error) {
	req, err := a.newRequest(ctx, key)
	if err != nil {
		return none, refuse(err)
	}
	resp, err := a.provider.exchange(req, a.Declines...)
	if err != nil {
		return none, err
	}
	result, err := a.resultIn(ctx, resp)
	if err != nil {
		return none, err
	}
	own, err := a.results.keepDecoded(result)
	if err != nil {
		return none, request.Unusable(fmt.Errorf("the response has status %d, but its result cannot be stored: %w", resp.status, err))
	}
	return own, nil
}

func (a *attempt[T, R]) newRequest(ctx context.Context, key string) (*http.Request, error) {
	var r Request
	if a.RequestWithKey != nil {
		r = a.RequestWithKey(key, a.value)
	} else {
		r = a.Request(a.value)
	}
	req, body, err := a.provider.newRequest(ctx, r, http.MethodPost)
	switch {
	case err != nil:
		return nil, err
	case req.Method == http.MethodGet, req.Method == http.MethodHead:
		return nil, errReadInCall
	case a.options.KeyInBody && !containsKey(req, body, key):
		return nil, errNoKeyInBody
	}

	if name := a.provider.cfg.KeyHeader; name != "" && a.options.KeyTTL > 0 {
		if own := req.Header.Get(name); own != "" && own != key {
			return nil, errOwnKey
		}
		req.Header.Set(name, key)
	}
	return req, nil
}

// resultIn returns the result of a response, or the error from which the ledger learns how to go on.
func (a *attempt[T, R]) resultIn(ctx context.Context, resp *response) (result R, err error) {
	switch {
	case resp.refusal != nil:
		return a.declineIn(ctx, resp)
	case resp.isHTML(): // the request may not have reached the provider, so a repeat can succeed
		return result, resp.pageError()
	}
	result, err = a.results.fromResponse(ctx, resp)
	if err != nil {
		return result, request.Unusable(resp.misfitError(err))
	}
	return result, nil
}

// declineIn returns the result of a response whose status is among [Call.Declines]. If that is no decline, it
// returns the refusal, which the ledger judges like any other.
func (a *attempt[T, R]) declineIn(ctx context.Context, resp *response) (none R, err error) {
	isDuplicate := a.options.IsDuplicate != nil && a.options.IsDuplicate(resp.refusal)
	mayConcernKey := resp.status != http.StatusPaymentRequired && request.CallOf(ctx).FollowsRequest()
	if !handler.IsPermanent(resp.refusal) || isDuplicate || mayConcernKey {
		return none, resp.refusal
	}
	result, err := a.results.fromResponse(ctx, resp)
	switch {
	case err != nil:
		return none, fmt.Errorf("%w, which is no decline, because its body does not fit the result type: %w", resp.refusal, err)
	case !isDeclined(&result):
		return none, fmt.Errorf("%w, which is no decline, because the method Declined returns false for its body", resp.refusal)
	}
	return result, nil
}

// ask is the WasItDone of the ledger's options.
func (a *attempt[T, R]) ask(ctx context.Context, call calls.Call) ([]byte, calls.Answer, error) {
	var (
		result R
		answer calls.Answer
	)
	err := a.provider.guard(ctx, func(ctx context.Context) (err error) {
		result, answer, err = a.WasItDone(ctx, call, a.value)
		return err
	})
	if err != nil || answer != calls.Yes {
		return nil, answer, err
	}
	own, err := a.results.keepReturned(result)
	if err != nil {
		return nil, calls.Unclear, handler.Permanent(fmt.Errorf("WasItDone has answered Yes, but its result cannot be stored: %w", err))
	}
	a.own = &own
	return own.stored, calls.Yes, nil
}

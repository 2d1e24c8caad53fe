package provider

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/jsonfit"
	"github.com/semel-go/semel/internal/typed"
)

// resultType decodes the results of type R. It is safe for concurrent use.
//
// Its errors have no marks, because the ledger would take a permanent error for a refusal of the call.
type resultType[R any] struct {
	target *jsonfit.Target

	// decodeJSON writes its value through the pointer that the context has under destinationKey.
	decodeJSON handler.Func

	// isIgnored is set for an empty struct, isRaw for []byte, and isStruct for a struct or a pointer to one.
	isIgnored, isRaw, isStruct bool
}

type destinationKey struct{}

func newResultType[R any]() (*resultType[R], error) {
	t := reflect.TypeFor[R]()
	target, err := jsonfit.NewTarget(t)
	if err != nil {
		return nil, fmt.Errorf("its result type is invalid: %w", err)
	}
	return &resultType[R]{
		target: target,
		decodeJSON: handler.JSON(func(ctx context.Context, _ pgx.Tx, value R, _ *handler.Message) error {
			destination, _ := ctx.Value(destinationKey{}).(*R)
			*destination = value
			return nil
		}),
		isIgnored: t.Kind() == reflect.Struct && t.NumField() == 0,
		isRaw:     t == reflect.TypeFor[[]byte](),
		isStruct:  t.Kind() == reflect.Struct || t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct,
	}, nil
}

// fromResponse returns the result in a response that is no web page.
func (t *resultType[R]) fromResponse(ctx context.Context, r *response) (result R, err error) {
	if len(r.body) > maxResponse && !t.isIgnored {
		return result, fmt.Errorf("its body has more than %d bytes", maxResponse)
	}
	result, err = t.decode(ctx, r.body)
	if err != nil {
		return result, err
	}
	return result, validate(&result)
}

// decode follows the rules of [handler.JSON]. A struct also needs a key for at least one of its fields.
func (t *resultType[R]) decode(ctx context.Context, body []byte) (result R, err error) {
	switch {
	case t.isIgnored:
		return result, nil
	case t.isRaw:
		result, _ = any(body).(R)
		return result, nil
	case len(body) == 0:
		return result, errors.New("it is empty: if the provider returns no result, use the result type struct{}")
	}
	if err := t.decodeJSON(context.WithValue(ctx, destinationKey{}, &result), nil, &handler.Message{Payload: body}); err != nil {
		return result, errors.New(err.Error())
	}
	if t.isStruct && t.target.NamesNoField(bytes.TrimPrefix(body, byteOrderMark)) {
		return result, fmt.Errorf("it has no key for any field of %s; if a nested struct may be null or empty, make it a pointer", reflect.TypeFor[R]())
	}
	return result, nil
}

// validate calls the result's Validate method, if it has one. A decline is valid, although it often lacks
// the fields of a success.
func validate[R any](result *R) error {
	if isDeclined(result) {
		return nil
	}
	if err := typed.Validate(result); err != nil {
		return fmt.Errorf("its Validate method refuses it: %s", err.Error())
	}
	return nil
}

// decliner is a result that can describe a decline.
type decliner interface{ Declined() bool }

func isDeclined[R any](result *R) bool {
	d := declinerOf(result)
	return d != nil && d.Declined()
}

// declinerOf returns nil if neither R nor *R has the method Declined.
func declinerOf[R any](result *R) decliner {
	if d, ok := any(result).(decliner); ok {
		return d
	}
	d, _ := any(*result).(decliner)
	return d
}

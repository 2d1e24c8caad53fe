package typed

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/provider/twopass"
)

// Func handles a message whose payload has been decoded.
type Func[T any] = func(ctx context.Context, tx pgx.Tx, value T, msg *handler.Message) error

// Decoder returns a handler that decodes each payload and passes the value to h. [handler.JSON] is a Decoder.
type Decoder[T any] func(h Func[T]) handler.Func

// Validate calls the Validate method of T or *T. It returns nil if there is no such method.
func Validate[T any](value *T) error {
	if v, ok := any(value).(handler.Validator); ok {
		return v.Validate()
	}
	if v, ok := any(*value).(handler.Validator); ok { // T is itself a pointer
		return v.Validate()
	}
	return nil
}

// Validated is [handler.Validated] for a type whose Validate method is optional. It runs h only for a valid value.
func Validated[T any](h Func[T]) Func[T] {
	return func(ctx context.Context, tx pgx.Tx, value T, msg *handler.Message) error {
		if err := Validate(&value); err != nil {
			return handler.Permanent(fmt.Errorf("%w: %w", handler.ErrInvalid, err))
		}
		return h(ctx, tx, value, msg)
	}
}

// Prepare makes a call or a read, outside any transaction. It returns the handler that records the result in
// the message's transaction, or nil if there is nothing to record.
type Prepare[T any] func(ctx context.Context, value T, msg *handler.Message) (finish handler.Func, err error)

// Handler is the handler of a call or a read. It has no exported method, so a program cannot wrap it in a
// function that changes the value between the call and the transaction. It is safe for concurrent use.
type Handler[T any] struct{ prepare Prepare[T] }

// NewHandler returns the handler that runs prepare.
func NewHandler[T any](prepare Prepare[T]) Handler[T] { return Handler[T]{prepare} }

func (h Handler[T]) sealed() Handler[T] { return h } //nolint:unused // Bind calls it through an interface

// Sealed is a [Handler], or a struct that embeds one, such as provider.Handler.
type Sealed[T any] interface{ sealed() Handler[T] }

// Bind returns a handler that has the rules of [handler.Prepared], but reads its payloads with decode. Each
// attempt decodes and validates the payload once, before the call. Bind panics if h is nil or zero.
func Bind[T any](h Sealed[T], decode Decoder[T]) handler.Func {
	if h == nil || h.sealed().prepare == nil {
		panic("provider: Handler is empty: get it from the method At of a Call or a Read")
	}
	prepare := h.sealed().prepare

	// Prepared would decode the payload itself. So its first pass gets a placeholder, and the context has the
	// real message with its value.
	placeholder := &handler.Message{Payload: []byte("{}")}
	prepared := handler.Prepared(func(ctx context.Context, _ noPayload, _ *handler.Message) (handler.Func, error) {
		d, _ := ctx.Value(decodedKey{}).(*decoded[T])
		return prepare(ctx, d.value, d.msg)
	}, runFinish)
	firstPass := decode(Validated(func(ctx context.Context, tx pgx.Tx, value T, msg *handler.Message) error {
		return prepared(context.WithValue(ctx, decodedKey{}, &decoded[T]{value, msg}), tx, placeholder)
	}))
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if pass := twopass.Running(ctx); pass != nil && pass.Finished != nil {
			return prepared(ctx, tx, msg)
		}
		return firstPass(ctx, tx, msg)
	}
}

func runFinish(ctx context.Context, tx pgx.Tx, _ noPayload, finish handler.Func, msg *handler.Message) error {
	if finish == nil {
		return nil
	}
	return finish(ctx, tx, msg)
}

// decoded is the result of a first pass.
type decoded[T any] struct {
	value T
	msg   *handler.Message
}

type decodedKey struct{}

// noPayload is the payload type that [handler.Prepared] sees.
type noPayload struct{}

func (noPayload) Validate() error { return nil }

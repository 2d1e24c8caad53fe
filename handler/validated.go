package handler

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// ErrInvalid is returned by [Validated] and [Prepared] for a payload that its Validate method
// rejects. It is always [Permanent].
var ErrInvalid = errors.New("payload is invalid")

// Validator is a payload that checks itself.
type Validator interface {
	// Validate must depend only on the value. Its error is stored and logged, so
	// it must not quote the payload.
	Validate() error
}

// Validated is like [JSON], but also calls the Validate method of your type, which can check for
// required fields, for example. It runs h only for a valid value. Any other value fails with
// [ErrInvalid], and the message becomes a dead letter. The handler is safe for concurrent use if h
// is.
//
// If Validate has a pointer receiver, h must take a pointer.
//
// It panics if h is nil.
func Validated[T Validator](h func(ctx context.Context, tx pgx.Tx, value T, msg *Message) error) Func {
	if h == nil {
		panic("handler: Validated handler is nil")
	}
	return JSON(func(ctx context.Context, tx pgx.Tx, value T, msg *Message) error {
		if err := value.Validate(); err != nil {
			return Permanent(fmt.Errorf("%w: %w", ErrInvalid, err))
		}
		return h(ctx, tx, value, msg)
	})
}

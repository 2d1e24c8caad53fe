package provider

import (
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/typed"
)

// Handler handles messages with a payload of type T using a [Call] or a [Read]. Create one with
// [Call.At] or [Read.At]. Pass it to the Run method of a jobs.Kind, or use [Handler.Func] for other
// messages. It is safe for concurrent use if the functions of its call or read are.
//
// It is not a function of T, because a wrapper could then change the value between the call and the
// transaction, and record a different amount from the one that was charged.
type Handler[T any] struct{ sealed[T] }

type sealed[T any] = typed.Handler[T]

// Func returns the handler for a broker's message or a webhook. It decodes the payload as
// [handler.JSON] does, and the rules of [handler.Prepared] apply to it. So call Func once and reuse
// its result, and let each message reach only one such handler.
//
// If your own code chooses among several calls for one message, and its choice can change between
// attempts, give each of them its own [Call.Step].
//
// It panics if h is the zero value, or if the fields of the struct T are all unexported.
func (h Handler[T]) Func() handler.Func { return typed.Bind(h, handler.JSON[T]) }

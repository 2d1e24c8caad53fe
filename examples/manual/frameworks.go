package manual

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// FromCAP returns a consumer of CAP's messages.
func FromCAP(source handler.Source, routes map[string]handler.Func) semel.Consumer {
	return semel.Consumer{
		Name:    "orders",
		Source:  source,
		Handler: handler.Chain(handler.Mux(routes, nil), TypeFromHeader("cap-msg-name")),
		Config:  inbox.Config{ID: IDFromHeaders("cap-msg-id")},
	}
}

// IDFromHeaders returns a function for Config.ID. It joins the last value of each header.
func IDFromHeaders(names ...string) func(*handler.Message) (string, error) {
	return func(msg *handler.Message) (string, error) {
		var parts []string
		for _, name := range names {
			values := msg.Headers.All(name)
			if len(values) == 0 || len(values[len(values)-1]) == 0 {
				return "", fmt.Errorf("header %s is missing or empty", name)
			}
			parts = append(parts, string(values[len(values)-1]))
		}
		return strings.Join(parts, " "), nil
	}
}

// TypeFromHeader returns a middleware that sets the type. It drops the assembly of a .NET type.
func TypeFromHeader(name string) handler.Middleware {
	return func(next handler.Func) handler.Func {
		return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			if value, ok := msg.Headers.First(name); ok {
				msg.Type, _, _ = strings.Cut(string(value), ",")
			}
			return next(ctx, tx, msg)
		}
	}
}

// MassTransit is a middleware that takes the type and the payload out of MassTransit's envelope.
func MassTransit(next handler.Func) handler.Func {
	type envelope struct {
		Types   []string        `json:"messageType"`
		Message json.RawMessage `json:"message"`
	}
	return handler.JSON(func(ctx context.Context, tx pgx.Tx, e envelope, msg *handler.Message) error {
		if len(e.Types) == 0 {
			return handler.Permanent(errors.New("the envelope has no messageType"))
		}
		msg.Type, msg.Payload = e.Types[0], e.Message // such as urn:message:Shop:OrderPaid
		return next(ctx, tx, msg)
	})
}

package inboxmodel_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
)

// pass is the context value of one run of the middleware.
type pass struct {
	// began is the latest moment before the run.
	began moment

	// msg is the message before its payload became JSON.
	msg *handler.Message
}

type passKey struct{}

func passOf(ctx context.Context) pass { return ctx.Value(passKey{}).(pass) }

// filter skips messages before the guard can record their versions.
func (c *consumer) filter(next handler.Func) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if c.w.seen.unwanted(nameOf(msg)) == skipped {
			return handler.Skip(ctx, tx, msg)
		}
		return next(context.WithValue(ctx, passKey{}, pass{began: moment(c.w.seen.clock.Load()), msg: msg}), tx, msg)
	}
}

// booking is the payload that a route sees.
type booking struct{ Valid bool }

func (b booking) Validate() error {
	if !b.Valid {
		return errors.New("the booking is invalid")
	}
	return nil
}

// route validates a message before h gets it. With the setting prepared, it also makes the call.
func (c *consumer) route(h handler.Func) handler.Func {
	route := handler.Validated(func(ctx context.Context, tx pgx.Tx, _ booking, _ *handler.Message) error {
		return h(ctx, tx, passOf(ctx).msg)
	})
	if c.settings.has(prepared) {
		route = handler.Prepared(c.prepareBooking, func(ctx context.Context, tx pgx.Tx, _ booking, name string, msg *handler.Message) error {
			if name != nameOf(msg) {
				return nil // the checker finds that the message is lost
			}
			return h(ctx, tx, passOf(ctx).msg)
		})
	}
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		// A fix can turn an invalid message into a skipped one after it has passed the filter.
		asJSON := *msg
		asJSON.Payload = fmt.Appendf(nil, `{"Valid":%t}`, c.w.seen.unwanted(nameOf(msg)) == "")
		return route(ctx, tx, &asJSON)
	}
}

// prepareBooking returns the name of its message, which the handler must get back.
func (c *consumer) prepareBooking(ctx context.Context, _ booking, msg *handler.Message) (name string, err error) {
	c.w.seen.prepare(nameOf(msg), passOf(ctx).began)
	return nameOf(msg), c.prepare(ctx, msg)
}

// prepareIfWanted is the Config.Prepare, which must repeat the checks of the middleware.
func (c *consumer) prepareIfWanted(ctx context.Context, msg *handler.Message) error {
	if c.w.seen.unwanted(nameOf(msg)) != "" {
		return nil
	}
	return c.prepare(ctx, msg)
}

package attempt

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
)

// The processes of a consumer take each other's stored messages, but their [handler.Mux] may have different
// routes. A payment that has failed in one process must not be skipped by another that lacks its route.
//
// So a message is marked as routed once it has reached a route of its own. The statements that store, postpone
// or release it write that mark, and so does its dead letter. A failure alone proves nothing, because a
// middleware also fails for the messages that the consumer does not want.

// isRouted reports whether the message has reached a route of its own, in any process.
func (it *Item) isRouted() bool { return it.reachedRoute || it.Row != nil && it.Row.IsRouted() }

// routedBeforeAttempt is like isRouted, but ignores the earlier runs of this attempt: a first pass, or a batch
// that was undone. Such a run can end between two Muxes without a failure, so the inner one has yet to decide.
func (it *Item) routedBeforeAttempt() bool {
	return it.reachedRoute && it.failuresAtRoute != it.Failures.Attempts || it.Row != nil && it.Row.WasRouted()
}

func (it *Item) markRouted() {
	if it.reachedRoute {
		return
	}
	it.reachedRoute, it.failuresAtRoute = true, it.Failures.Attempts
	if it.Row != nil {
		it.Row.MarkRouted()
	}
}

// keepingRouted wraps h so that a routed message fails as an unknown type if only the fallback [handler.Skip]
// has taken it. The check follows the handler, which may pass its message to several Muxes in turn.
func keepingRouted(h handler.Func) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		view := tx.(*handlerTx)
		if err := h(ctx, tx, msg); err != nil || !view.routed {
			return err
		}
		routing := view.pass.Routing()
		if !routing.ToFallbackSkip || view.pass.ReachedRoute() {
			return nil
		}
		return handler.Permanent(fmt.Errorf("route message of type %.255q: %w: the fallback does not skip it, because it has reached a route before: "+
			"add that route, and replay any dead letter; to drop this type, let that route be handler.Skip", routing.Type, handler.ErrUnknownType))
	}
}

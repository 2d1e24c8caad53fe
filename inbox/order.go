package inbox

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/semel-go/semel/handler"
)

// An ordering needs a source that keeps the order. This file refuses any other source, or warns of it.

// admitSource refuses a source that does not fit the ordering. It must precede the start checks, which record
// the ordering for the consumer's other processes.
func (in *Inbox) admitSource(src handler.Source) error {
	if err := in.checkOrder(src); err != nil {
		return fmt.Errorf("run consumer %q: %w", in.consumer, err)
	}
	in.orderAdopter.hasSource.Store(true)
	return nil
}

func (in *Inbox) checkOrder(src handler.Source) error {
	if in.cfg.Ordering != Strict {
		return in.checkDefaultOrdering(src)
	}
	ordered, ok := src.(handler.OrderedSource)
	if !ok {
		return fmt.Errorf("%w: ordering %s was asked for, and %T has no KeepsOrder (handler.OrderedSource)", ErrUnordered, Strict, src)
	}
	if err := ordered.KeepsOrder(); err != nil {
		return fmt.Errorf("%w: ordering %s was asked for: %w", ErrUnordered, Strict, err)
	}
	return nil
}

// warnOfDisorder warns if the settings ask for an order, and the source says that it keeps none. It warns
// even if only one process reads the source now, because a second replica can start at any time.
func (in *Inbox) warnOfDisorder(ctx context.Context, src handler.Source) {
	ordered, ok := src.(handler.OrderedSource)
	asksForOrder := in.ordering() == ViaInbox || in.cfg.Key != nil || in.cfg.Serial
	if !ok || !asksForOrder {
		return
	}
	if err := ordered.KeepsOrder(); err != nil {
		in.log().WarnContext(ctx, "source does not guarantee ordering: messages with the same key may be processed out of order", slog.Any("error", err))
	}
}

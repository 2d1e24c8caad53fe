package shop

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
)

// AddReceipts adds a consumer whose 24 messages have failed, and wait hours for their next attempt.
func (s *Shop) AddReceipts(ctx context.Context) error {
	s.broken[NoTemplate].Store(true)
	if err := s.restart(receipts); err != nil {
		return err
	}
	for n := 1; n <= 24; n++ {
		msg := &handler.Message{ID: fmt.Sprint("receipt-", n), Type: "receipt.due", Key: fmt.Append(nil, "receipt-", n), Payload: []byte("{}")}
		if _, err := s.inboxOf(receipts).Process(ctx, msg); err != nil {
			return err
		}
	}
	return nil
}

func (s *Shop) sendReceipt(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	if s.IsBroken(NoTemplate) {
		return fmt.Errorf("render %s: the template receipt.html is missing", msg.ID)
	}
	return s.effect(ctx, tx, msg)
}

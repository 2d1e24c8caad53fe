package shop

import (
	"context"
	"errors"
	"fmt"

	"github.com/semel-go/semel/handler"
)

const (
	orderPaid  = "order.paid"
	firstOrder = 4200

	// copiesPerOrder is the size of the storm of duplicates.
	copiesPerOrder = 16
)

// Order sends the messages of n new orders.
func (s *Shop) Order(ctx context.Context, n int) error {
	s.mu.Lock()
	first := firstOrder + s.orders
	s.orders += n
	s.mu.Unlock()
	byConsumer := map[string][]*handler.Message{}
	for number := first; number < first+n; number++ {
		s.addOrder(byConsumer, number)
	}
	if s.IsBroken(Duplicates) {
		for i := range max(n, 6) * copiesPerOrder {
			byConsumer[ledger] = append(byConsumer[ledger], payment(firstOrder+i%min(first-firstOrder, 400), 0))
		}
	}
	var errs []error
	for name, msgs := range byConsumer {
		if queue := s.queues[name]; queue != nil {
			errs = append(errs, queue.Publish(ctx, msgs)...)
		} else {
			_, err := s.inboxOf(name).StoreAll(ctx, msgs)
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func (s *Shop) addOrder(byConsumer map[string][]*handler.Message, number int) {
	send := func(consumer string, msg *handler.Message) { byConsumer[consumer] = append(byConsumer[consumer], msg) }
	carrier := `null`
	if number%5 == 0 {
		carrier = `"express"`
	}
	send(shipping, message(number, orderPaid, fmt.Sprintf(`{"order": %d, "total": 12990, "currency": "EUR", "carrier": %s}`, number, carrier)))
	if number%10 == 1 {
		send(shipping, message(number, "order.address-changed", `{"street": "1 New Road"}`))
	}
	send(ledger, payment(number, 0))
	send(billing, message(number, "invoice.requested", `{"total": 12990}`))
	if number%2 == 0 {
		send(refunds, message(number, "refund.requested", `{"amount": 500}`))
	}
	price := `1299`
	if s.IsBroken(NewFormat) && number%2 == 0 {
		price = `"1299"`
	}
	changed := message(number, "product.changed", `{"name": "Kettle", "price": `+price+`}`)
	changed.Key, changed.CorrelationID = fmt.Appendf(nil, "sku-%d", 30000+number), ""
	send(search, changed)
}

func payment(number, fee int) *handler.Message {
	return message(number, "payment.settled", fmt.Sprintf(`{"order": %d, "amount": %d}`, number, 12990-fee))
}

func message(number int, kind, payload string) *handler.Message {
	return &handler.Message{
		ID: fmt.Sprintf("evt_%s_%d", kind, number), Type: kind, Key: fmt.Appendf(nil, "order-%d", number),
		CorrelationID: fmt.Sprintf("req-%x", number*7919), ContentType: "application/json", Payload: []byte(payload),
	}
}

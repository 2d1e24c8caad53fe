package before

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"
)

// handle books a transfer, and announces it on the topic "booked".
func handle(ctx context.Context, accounts Accounts, client *kgo.Client, payload []byte) error {
	var t Transfer
	if err := json.Unmarshal(payload, &t); err != nil {
		return err
	}
	err := accounts.Move(ctx, t)
	switch {
	case errors.Is(err, ErrInsufficientFunds):
		return errors.Join(err, accounts.Refuse(ctx, t))
	case err != nil:
		return err
	}
	return client.ProduceSync(ctx, &kgo.Record{Topic: "booked", Key: []byte(t.From), Value: payload}).FirstErr()
}

package main

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/google/uuid"
)

const (
	accounts     = 10_000
	partitions   = 16
	payloadBytes = 300

	updateAccount = `UPDATE accounts SET balance = balance + 1 WHERE id = $1`
)

// payment is the message of all sides.
type payment struct {
	ID      string          `json:"id" river:"unique"`
	Account int             `json:"account"`
	Payload json.RawMessage `json:"payload"`
}

// newPayments returns n payments to random accounts of a partition. Partitions share no
// accounts, as in a keyed topic. Otherwise the batches of Watermill would deadlock.
func newPayments(partition, n int) []payment {
	padding := strings.Repeat("x", payloadBytes-len(`{"reference":""}`)-len(uuid.Nil.String()))
	payments := make([]payment, n)
	for i := range payments {
		id := uuid.Must(uuid.NewV7()).String()
		payments[i] = payment{
			ID:      id,
			Account: rand.IntN(accounts/partitions)*partitions + partition,
			Payload: fmt.Appendf(nil, `{"reference":"%s%s"}`, id, padding),
		}
	}
	return payments
}

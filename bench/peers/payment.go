package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"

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

// newPayments returns n payments of size bytes, to random accounts of a partition. Partitions share no
// accounts, as in a keyed topic. Otherwise the batches of Watermill would deadlock.
func newPayments(partition, n, size int) []payment {
	payments := make([]payment, n)
	for i := range payments {
		id, account := uuid.Must(uuid.NewV7()).String(), rand.IntN(accounts/partitions)*partitions+partition
		payload := bytes.Repeat([]byte("x"), size)
		copy(payload, fmt.Sprintf(`{"account":%d,"reference":"%s`, account, id))
		copy(payload[size-2:], `"}`)
		payments[i] = payment{ID: id, Account: account, Payload: payload}
	}
	return payments
}

package main

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
)

// Numbers of buyers and sellers. They must match tables.sql.
const (
	buyers  = 10_000
	sellers = 2_000
)

// posting moves an amount from one account to another, and an order to a status.
type posting struct {
	ID     string `json:"id"`
	Order  string `json:"order"`
	Status string `json:"status"`
	// Sequence numbers the changes of the order.
	Sequence int64  `json:"sequence"`
	From     string `json:"from"`
	To       string `json:"to"`
	Amount   int64  `json:"amount"`
}

// message returns p as a message whose key is the seller. The postings of one key run
// one after another, so transactions never wait for the accounts of a seller.
func (p posting) message() *handler.Message {
	seller, _, _ := strings.Cut(p.To, "/")
	return &handler.Message{ID: p.ID, Type: "Posting", Key: []byte(seller), Payload: encode(p)}
}

// Order statuses and the suffixes of a seller's accounts. Settlement moves a
// payment from pending to available.
const (
	paid    = "paid"
	settled = "settled"

	pending   = "/pending"
	available = "/available"
)

// generator creates the postings of one caller. All generators share the
// order counter.
type generator struct {
	// orders holds the last order number.
	orders *atomic.Int64
	// paid holds the payments that are committed but not yet settled.
	paid []posting
}

// next returns n postings. Up to half of them settle earlier payments.
func (g *generator) next(n int) []posting {
	settling := min((n+1)/2, len(g.paid))
	postings := make([]posting, 0, n)
	for _, p := range g.paid[:settling] {
		postings = append(postings, posting{
			ID: outbox.NewID(), Order: p.Order, Status: settled, Sequence: p.Sequence + 1,
			From: p.To, To: strings.TrimSuffix(p.To, pending) + available, Amount: p.Amount,
		})
	}
	g.paid = g.paid[settling:]
	for len(postings) < n {
		postings = append(postings, posting{
			ID: outbox.NewID(), Order: fmt.Sprintf("order-%d", g.orders.Add(1)), Status: paid, Sequence: 1,
			From:   fmt.Sprintf("buyer-%d", 1+rand.IntN(buyers)),
			To:     fmt.Sprintf("seller-%d", 1+rand.IntN(sellers)) + pending,
			Amount: 1 + rand.Int64N(20_000),
		})
	}
	return postings
}

// committed makes booked payments eligible for settlement.
func (g *generator) committed(postings []posting) {
	for _, p := range postings {
		if p.Status == paid {
			g.paid = append(g.paid, p)
		}
	}
}

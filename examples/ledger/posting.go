package main

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"

	"github.com/semel-go/semel/outbox"
)

// Numbers of buyers and sellers. They must match tables.sql.
const (
	buyers  = 10_000
	sellers = 2_000
)

// posting moves an amount from one account to another, and an order to a status.
type posting struct {
	id     string
	order  string
	status string
	// sequence numbers the changes of the order.
	sequence int64
	from, to string
	amount   int64
}

// Order statuses and the suffixes of a seller's accounts. Settlement moves a
// payment from pending to available.
const (
	paid    = "paid"
	settled = "settled"

	pending   = "/pending"
	available = "/available"
)

// generator creates the postings of one connection. All generators share the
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
			id: outbox.NewID(), order: p.order, status: settled, sequence: p.sequence + 1,
			from: p.to, to: strings.TrimSuffix(p.to, pending) + available, amount: p.amount,
		})
	}
	g.paid = g.paid[settling:]
	for len(postings) < n {
		postings = append(postings, posting{
			id: outbox.NewID(), order: fmt.Sprintf("order-%d", g.orders.Add(1)), status: paid, sequence: 1,
			from:   fmt.Sprintf("buyer-%d", 1+rand.IntN(buyers)),
			to:     fmt.Sprintf("seller-%d", 1+rand.IntN(sellers)) + pending,
			amount: 1 + rand.Int64N(20_000),
		})
	}
	return postings
}

// committed makes booked payments eligible for settlement.
func (g *generator) committed(postings []posting) {
	for _, p := range postings {
		if p.status == paid {
			g.paid = append(g.paid, p)
		}
	}
}

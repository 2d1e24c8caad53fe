package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/outbox"
)

// Copy this file: it writes entries and their events in one transaction, with a
// few round trips per batch.

// ledger books postings. It is safe for concurrent use.
type ledger struct {
	pool   *pgxpool.Pool
	events outbox.Writer
	wake   func() // wakes the relays
}

// account is a row that is locked until the transaction ends.
type account struct{ balance, sequence int64 }

// book books all postings in one transaction. It first locks the accounts in ID
// order, which prevents deadlocks. The locks also order an account's events:
// the next writer waits and gets higher sequence numbers.
func (l *ledger) book(ctx context.Context, postings []posting) error {
	err := pgx.BeginFunc(ctx, l.pool, func(tx pgx.Tx) error {
		accounts, err := lock(ctx, tx, postings)
		if err != nil {
			return err
		}
		changes, events, err := enter(accounts, postings)
		if err != nil {
			return err
		}
		if err := changes.send(ctx, tx); err != nil {
			return err
		}
		return l.events.Write(ctx, tx, events...)
	})
	if err != nil {
		return fmt.Errorf("book %d postings: %w", len(postings), err)
	}
	l.wake()
	return nil
}

// lock locks the accounts of the postings.
func lock(ctx context.Context, tx pgx.Tx, postings []posting) (map[string]*account, error) {
	var ids []string
	for _, p := range postings {
		ids = append(ids, p.from, p.to)
	}
	rows, err := tx.Query(ctx, `SELECT id, balance, sequence FROM accounts WHERE id = ANY ($1) ORDER BY id FOR UPDATE`, ids)
	if err != nil {
		return nil, fmt.Errorf("lock the accounts: %w", err)
	}
	accounts := make(map[string]*account, len(ids))
	var id string
	var a account
	_, err = pgx.ForEachRow(rows, []any{&id, &a.balance, &a.sequence}, func() error {
		locked := a
		accounts[id] = &locked
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("lock the accounts: %w", err)
	}
	return accounts, nil
}

// errOverdrawn is returned for a posting that would make a balance negative.
var errOverdrawn = errors.New("account is overdrawn")

// enter applies both legs of each posting to the accounts. It returns the rows
// and events to write.
func enter(accounts map[string]*account, postings []posting) (*changes, []outbox.Event, error) {
	c := &changes{}
	events := make([]outbox.Event, 0, eventsPerPosting*len(postings))
	orders := make(map[string]posting, len(postings)) // last posting of each order
	for _, p := range postings {
		for _, leg := range [...]struct {
			account string
			amount  int64
		}{{p.from, -p.amount}, {p.to, p.amount}} {
			a := accounts[leg.account]
			if a == nil {
				return nil, nil, fmt.Errorf("posting %s: account %q does not exist", p.id, leg.account)
			}
			a.balance += leg.amount
			a.sequence++
			if a.balance < 0 {
				return nil, nil, fmt.Errorf("posting %s: %w: %q", p.id, errOverdrawn, leg.account)
			}
			c.entries.add(p.id, leg.account, leg.amount, *a)
			events = append(events, entryPosted{leg.account, leg.amount, a.balance, p.id, p.order}.event(a.sequence))
		}
		c.postings.add(p)
		orders[p.order] = p
		events = append(events, orderChanged{p.order, p.status, p.amount}.event(p.sequence))
	}
	for id, a := range accounts {
		c.accounts.add(id, *a)
	}
	for _, p := range orders {
		c.orders.add(p)
	}
	return c, events, nil
}

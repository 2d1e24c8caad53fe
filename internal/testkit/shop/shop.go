// Package shop runs a small shop with real consumers and a real relay, and
// stages six incidents in it. Only its broker and its providers are simulated.
package shop

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/memory"
)

// Incident names a fault outside Semel.
type Incident string

// The incidents.
const (
	BadDeploy  Incident = "shipping"
	Outage     Incident = "invoices"
	OldKey     Incident = "credentials"
	NewFormat  Incident = "format"
	Duplicates Incident = "duplicates"
	NoBroker   Incident = "broker"

	// Accounts begins with [Shop.AddSubscriptions].
	Accounts Incident = "accounts"

	// NoTemplate begins with [Shop.AddReceipts].
	NoTemplate Incident = "template"
)

// Shop is the running shop. It is safe for concurrent use.
type Shop struct {
	pool   *pgxpool.Pool
	schema string
	logger *slog.Logger
	queues map[string]*memory.Queue
	broken map[Incident]*atomic.Bool

	// Faults of a few messages within an incident.
	resets, oversized atomic.Int64

	mu       sync.Mutex // guards the fields below, and is held while consumers restart
	services map[string]*service
	orders   int
	closed   bool
}

const tables = `
	CREATE TABLE semel.shipments (order_key text NOT NULL, carrier text NOT NULL);
	CREATE TABLE semel.effects (consumer text NOT NULL, message_id text NOT NULL)`

// Open returns a shop in a migrated and empty schema. Nothing runs yet.
func Open(ctx context.Context, pool *pgxpool.Pool, schemaName string) (*Shop, error) {
	s := &Shop{
		pool: pool, schema: schemaName, logger: slog.New(slog.DiscardHandler),
		queues: map[string]*memory.Queue{}, broken: map[Incident]*atomic.Bool{}, services: map[string]*service{},
	}
	for _, incident := range []Incident{BadDeploy, Outage, OldKey, NewFormat, Duplicates, NoBroker, Accounts, NoTemplate} {
		s.broken[incident] = &atomic.Bool{}
	}
	for _, name := range []string{shipping, search, ledger} {
		s.queues[name] = memory.NewQueue(name + "-events")
	}
	if _, err := pool.Exec(ctx, s.qualify(tables)); err != nil {
		return nil, fmt.Errorf("create the tables of the shop: %w", err)
	}
	return s, nil
}

// Stage fills a migrated and empty schema with two hours of history, in which
// the six incidents begin. Each five minutes have ordersPerStep orders. The
// consumers and the relay run until [Shop.Close].
func Stage(ctx context.Context, pool *pgxpool.Pool, schemaName string, ordersPerStep int) (*Shop, error) {
	s, err := Open(ctx, pool, schemaName)
	if err != nil {
		return nil, err
	}
	if err := s.playHistory(ctx, ordersPerStep); err != nil {
		return nil, errors.Join(fmt.Errorf("stage the incidents: %w", err), s.Close())
	}
	return s, nil
}

// Fix removes the outside cause of an incident. It touches no message: that is
// the operator's work.
func (s *Shop) Fix(incident Incident) error {
	broken, ok := s.broken[incident]
	if !ok {
		return fmt.Errorf("there is no incident %q", incident)
	}
	if !broken.Swap(false) {
		return nil
	}
	if name, deploys := map[Incident]string{BadDeploy: shipping, NewFormat: search}[incident]; deploys {
		return s.restart(name)
	}
	return nil
}

// IsBroken reports whether the outside cause of an incident persists.
func (s *Shop) IsBroken(incident Incident) bool { return s.broken[incident].Load() }

// Result counts the unfinished work and the repeated effects.
type Result struct{ Dead, Waiting, Unpublished, UnknownCalls, Doubled int64 }

// Result reads the state of the shop. After a full repair it is zero.
func (s *Shop) Result(ctx context.Context) (r Result, err error) {
	err = s.pool.QueryRow(ctx, s.qualify(`SELECT
		(SELECT count(*) FROM semel.dead_letters WHERE state = 'open'),
		(SELECT count(*) FROM semel.inbox_messages WHERE parked_at IS NULL),
		(SELECT count(*) FROM semel.outbox WHERE published_at IS NULL AND discarded_at IS NULL),
		(SELECT count(*) FROM semel.calls WHERE state = 4),
		(SELECT count(*) - count(DISTINCT (consumer, message_id)) FROM semel.effects)`),
	).Scan(&r.Dead, &r.Waiting, &r.Unpublished, &r.UnknownCalls, &r.Doubled)
	return r, err
}

// Close stops the consumers and the relay.
func (s *Shop) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	var errs []error
	for _, running := range s.services {
		errs = append(errs, running.stop())
	}
	return errors.Join(errs...)
}

func (s *Shop) qualify(text string) string { return schema.Qualify(text, s.schema) }

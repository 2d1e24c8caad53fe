package semel_test

import (
	"context"
	"strconv"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
)

// A service has a consumer and a relay in the schema of each tenant. Each relay kept a
// connection of its own, and the parts opened temporary ones, so 40 tenants needed 57.
func TestService_ConnectionsDoNotGrowWithTenants(t *testing.T) {
	t.Parallel()

	// Outside the pool, three connections may write activity, two may check a start, one may check readiness, and one may renew leases.
	const listening, temporary = 1, 3 + 2 + 1 + 1
	for _, tenants := range []int{2, 12} {
		t.Run(strconv.Itoa(tenants), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			all := []*testBundle{b}
			for len(all) < tenants {
				other := setup(t)
				b.cfg.Consumers = append(b.cfg.Consumers, other.consumer(other.db.Schema, other.writeEvent))
				b.cfg.Relays, all = append(b.cfg.Relays, other.cfg.Relays...), append(all, other)
			}
			var conns connCounter
			b.connect(t, conns.install)

			r := b.start(t)
			for _, consumer := range b.cfg.Consumers {
				_, err := r.Inbox(consumer.Name).Store(t.Context(), &handler.Message{ID: "evt_1"})
				require.NoError(t, err)
			}

			for _, tenant := range all {
				testkit.Await(t, "a tenant's event", func() bool { return len(tenant.broker.payloads()) == 1 })
				testkit.Await(t, "its activity", func() bool { return tenant.count(t, "activity_processes") == 2 })
			}
			testkit.Await(t, "one connection outside the pool", func() bool {
				open, _ := conns.counts()
				return open == int(b.pool.Stat().TotalConns())+listening
			})
			require.NoError(t, r.stop(t))
			_, most := conns.counts()
			require.LessOrEqual(t, most, defaultConns+listening+temporary)
		})
	}
}

// connCounter counts the connections of a pool and of its temporary copies. One that leaves its
// pool counts for ever.
type connCounter struct {
	mu         sync.Mutex // guards the fields below
	open, most int
}

func (c *connCounter) install(config *pgxpool.Config) {
	config.AfterConnect = func(context.Context, *pgx.Conn) error {
		c.add(1)
		return nil
	}
	config.BeforeClose = func(*pgx.Conn) { c.add(-1) }
}

func (c *connCounter) add(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open += n
	c.most = max(c.most, c.open)
}

func (c *connCounter) counts() (open, most int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.open, c.most
}

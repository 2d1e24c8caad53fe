package inboxkit

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Downtime stages the two events that every shown loop and endpoint must survive: an outage
// of the database, and an operator's pause. Call its methods from the test's goroutine.
type Downtime struct {
	// Pool is for the code under test. An outage affects only this pool.
	Pool *pgxpool.Pool

	t      *testing.T
	direct *pgxpool.Pool
	schema string
	proxy  *faultproxy.Proxy
}

// NewDowntime puts a proxy before the database of direct. An empty schema is the default one.
func NewDowntime(t *testing.T, direct *pgxpool.Pool, schema string) *Downtime {
	t.Helper()
	config := direct.Config()
	_, address := pgconn.NetworkAddress(config.ConnConfig.Host, config.ConnConfig.Port)
	proxy := faultproxy.New(t, address)
	config.ConnConfig.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", proxy.Addr())
	}
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return &Downtime{Pool: pool, t: t, direct: direct, schema: schema, proxy: proxy}
}

// Outage cuts the connections of Pool, and refuses new ones until end is called.
func (d *Downtime) Outage() (end func()) {
	d.proxy.Refuse(true)
	d.proxy.Cut()
	return func() { d.proxy.Refuse(false) }
}

// Pause pauses a consumer until end is called. A process that starts meanwhile obeys at once.
func (d *Downtime) Pause(consumer string) (end func()) {
	d.t.Helper()
	ctx, store := d.t.Context(), inboxstore.New(d.schema)
	require.NoError(d.t, dedup.NewStore(d.schema).Register(ctx, d.direct, consumer))
	_, err := store.Pause(ctx, d.direct, consumer, "ann", "maintenance")
	require.NoError(d.t, err)
	return func() {
		_, err := store.Resume(ctx, d.direct, consumer, "ann")
		require.NoError(d.t, err)
	}
}

// Each calls during twice: in a pause that in has noticed, and then in an outage. The
// argument cause is "pause" or "outage". during must call end, and wait for the recovery.
func (d *Downtime) Each(in *inbox.Inbox, during func(cause string, end func())) {
	d.t.Helper()
	resume := d.Pause(in.Consumer())
	testkit.Await(d.t, "a paused consumer", func() bool {
		_, err := in.ProcessBatch(d.t.Context(), nil)
		return errors.Is(err, inbox.ErrOutage)
	})
	during("pause", resume)
	during("outage", d.Outage())
}

// Throughout lets a downtime last for several retries of a loop, and calls check again and
// again meanwhile. The length is the test's input: a slow machine cannot cause a failure.
func Throughout(check func()) {
	end := time.Now().Add(time.Duration(services.Size(2, 10)) * time.Second)
	for now := range time.Tick(100 * time.Millisecond) {
		check()
		if now.After(end) {
			return
		}
	}
}

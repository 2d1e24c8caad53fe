package isolation_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/webhook"
)

// The parties of a relay.
const (
	account       = iota // It has many aggregates, of the healthy events' type.
	aggregateType        // It has more aggregates than MaxBlocked, if it is the only one.
	aggregate            // It has all its events in one aggregate, of the healthy events' type.
)

// eventTrouble describes how a broker or an HTTP endpoint treats the troubled events.
type eventTrouble struct {
	name  string
	party int

	// err is the answer of a broker. Without it, an endpoint answers with status.
	err    error
	status int

	isUnordered bool
}

// errSilent makes the broker wait for the end of the attempt.
var errSilent = errors.New("no answer")

// However the troubled events fail, the others are published, in their order.
func TestRelay(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []eventTrouble{
		{name: "Limited", party: account, status: http.StatusTooManyRequests},
		{name: "Refusing", party: account, status: http.StatusForbidden},
		{name: "Unavailable", party: account, status: http.StatusServiceUnavailable},
		{name: "HangingEndpoint", party: account},
		{name: "HangingPartition", party: account, err: handler.BrokerDown(errSilent)},
		{name: "DeadQueue", party: account, err: handler.BrokerDown(relayhint.ErrPartial), isUnordered: true},
		{name: "HangingTopic", party: aggregateType, err: errSilent},
		{name: "Poison", party: aggregateType, err: errors.New("no binding")},
		{name: "HugeEvents", party: aggregateType, err: handler.Permanent(handler.ErrPayloadTooLarge)},
		{name: "HugeBacklog", party: aggregate, status: http.StatusOK},
	}
	for _, tt := range tests {
		eachSize(t, tt.name, func(t *testing.T, parties int) {
			db, to := pgtest.New(t), &destination{trouble: tt, closed: t.Context().Done(), seen: map[string]bool{}}
			cfg := outbox.RelayConfig{
				Schema: db.Schema, Logger: silent(), Batch: services.Size(25, 0), Window: services.Size(100, 0),
				MaxBlocked: services.Size(100, 0), AttemptTimeout: services.Size(time.Second, 0),
			}
			write := func(events []outbox.Event) {
				require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
					return outbox.NewWriter(db.Schema).Write(t.Context(), tx, events...)
				}))
			}
			write(tt.backlog(parties))
			relay, err := outbox.NewRelay(db.NewPool(t, 4), to.publisher(t), cfg)
			require.NoError(t, err)
			runUntilEnd(t, relay.Run)
			sendWave := func(from int) {
				var events []outbox.Event
				for i := range wave {
					events = append(events, outbox.Event{AggregateType: "order", AggregateID: "healthy", Type: "Paid", Payload: fmt.Append(nil, from+i)})
				}
				write(events)
				awaitHealthy(t, from+wave, func() int { return len(to.healthyEvents()) }, to.troubledAggregates)
			}

			sendWave(0)
			testkit.Never(t, "a further healthy event", betweenWaves, func() bool { return len(to.healthyEvents()) > wave })
			sendWave(wave)

			require.IsIncreasing(t, to.healthyEvents())
			var waiting int
			require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT count(*) FROM outbox WHERE published_at IS NULL AND aggregateid LIKE 'troubled%'`).Scan(&waiting))
			require.Greater(t, waiting, services.Size(100, 1000), "the trouble still exceeds a queue")
		})
	}
}

// backlog returns the troubled events. An account's aggregates stay below MaxBlocked, unless they only wait for their partition.
func (tt eventTrouble) backlog(parties int) (events []outbox.Event) {
	n := services.Size(150, 1500)
	if tt.party == aggregate {
		n = 6000
	}
	for i := range n {
		e := outbox.Event{AggregateType: "order", AggregateID: fmt.Sprint("troubled", i%parties, "/", i), Type: "Paid"}
		switch {
		case tt.party == aggregate:
			e.AggregateID = fmt.Sprint("troubled", i*parties/n)
		case tt.party == aggregateType:
			e.AggregateType = fmt.Sprint("troubled", i%parties)
			// Other events of that type pass, so the relay does not take the failures for an outage.
			events = append(events, outbox.Event{AggregateType: e.AggregateType, AggregateID: "bystander", Type: "Paid"})
		case tt.err == nil:
			e.AggregateID = fmt.Sprint("troubled", i%parties, "/", i%services.Size(60, 300))
		}
		events = append(events, e)
	}
	return events
}

// destination is a broker or an endpoint. It is safe for concurrent use.
type destination struct {
	trouble eventTrouble
	closed  <-chan struct{}

	mu      sync.Mutex // guards the fields below
	healthy []int
	seen    map[string]bool
}

func (d *destination) publisher(t *testing.T) handler.Publisher {
	t.Helper()
	if d.trouble.err != nil {
		return d
	}
	p, err := webhook.NewPublisher("https://endpoint.invalid", "whsec_"+strings.Repeat("test", 8), webhook.PublisherConfig{
		Logger: silent(), Transport: endpoint{status: d.status, closed: d.closed},
	})
	require.NoError(t, err)
	return p
}

func (d *destination) status(r *http.Request) int {
	var payload []byte
	if r.Body != nil {
		payload, _ = io.ReadAll(r.Body)
	}
	if d.accepts(r.Header.Get(handler.HeaderKey), payload) {
		return http.StatusOK
	}
	time.Sleep(20 * time.Millisecond) // requests overlap, as on a network
	if d.trouble.party == aggregate {
		time.Sleep(400 * time.Millisecond) // the backlog then outlasts the test
	}
	return d.trouble.status
}

func (d *destination) KeepsOrder() bool { return !d.trouble.isUnordered }

func (d *destination) Publish(ctx context.Context, msgs []*handler.Message) []error {
	errs := make([]error, len(msgs))
	for i, msg := range msgs {
		if !d.accepts(string(msg.Key), msg.Payload) {
			errs[i] = d.trouble.err
		}
	}
	for i, err := range errs {
		if errors.Is(err, errSilent) {
			errs[i] = errors.Join(err, hang(ctx, d.closed))
		}
	}
	return errs
}

func (d *destination) accepts(key string, payload []byte) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if isTroubled(key) {
		d.seen[key] = true
		return false
	}
	if number, err := strconv.Atoi(string(payload)); err == nil && !slices.Contains(d.healthy, number) {
		d.healthy = append(d.healthy, number)
	}
	return true
}

func (d *destination) healthyEvents() []int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.healthy)
}

func (d *destination) troubledAggregates() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.seen)
}

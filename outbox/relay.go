package outbox

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/misread"
	"github.com/semel-go/semel/internal/postgres/purgeloop"
	"github.com/semel-go/semel/outbox/internal/relay"
)

// HeaderAttempt is the header with the number of the publish attempt. It is set from the second
// attempt on, and is not part of the event's identity. Its name is publish-attempt. A duplicate after a
// crash or an outage can lack it.
const HeaderAttempt = relay.HeaderAttempt

// Relay publishes the events of an outbox. Any number of relays, in any number
// of processes, share the work by leasing shards. All events of an aggregate
// are in one shard. Create a Relay with [NewRelay]. It is safe for concurrent
// use.
type Relay struct {
	controlled

	// inner publishes the events. This type adds the settings and the purge.
	inner *relay.Relay

	pool *pgxpool.Pool
	cfg  RelayConfig

	// purges is the rhythm of the purge loop. It is a field so that tests can shorten it.
	purges purgeloop.Rhythm
	purged purgeCounter
}

// controlled lets a semel.Service cancel the relay's attempts at shutdown. Relay embeds this unexported
// alias, so that its public API does not grow.
type controlled = control.Handle[control.Relay]

// NewRelay returns a relay that sends the outbox to publisher. It does no I/O and reports all
// invalid settings together. The caller keeps ownership of pool and publisher. The pool must allow
// at least four connections. The relay holds them only for single statements. All relays on a pool
// share one additional connection, outside the pool, for LISTEN. While a statement gets no
// response, they also connect briefly outside the pool, to look for a new primary.
func NewRelay(pool *pgxpool.Pool, publisher handler.Publisher, cfg RelayConfig) (*Relay, error) {
	switch {
	case pool == nil:
		return nil, errors.New("create relay: pool is nil")
	case publisher == nil:
		return nil, errors.New("create relay: publisher is nil")
	}

	// shortLease is the length of the lease while the database answers without delay. It depends on whether the
	// user has set Lease, so it is computed before the defaults are applied.
	shortLease := cfg.shortLease(publisher)
	cfg = cfg.withDefaultsFor(publisher)
	if err := errors.Join(cfg.validate(pool.Config().MaxConns), misread.CheckPool(pool.Config().ConnString())); err != nil {
		return nil, fmt.Errorf("create relay: %w", err)
	}
	r := &Relay{pool: pool, cfg: cfg, purges: purgeloop.Usual()}
	r.inner = relay.New(pool, publisher, cfg.forInner(shortLease, r.purge))
	controls := control.Relay{EndAttempts: r.inner.EndAttempts}
	if r.inner.HasTopology() {
		controls.AdmitTopology = r.inner.AdmitTopology
	}
	r.controlled = control.NewHandle(controls)
	return r, nil
}

// Wake makes an idle relay poll immediately. Call it after a commit in the same
// process. It never blocks and is safe for concurrent use.
func (r *Relay) Wake() { r.inner.Wake() }

// Run blocks and publishes events until ctx ends. Then it records the confirmed
// events, releases its shards and returns nil. To publish the pending events
// first, call [Relay.Flush] before you end ctx.
//
// While the database or the broker is unavailable, Run logs the outage and waits, which does not
// count as an attempt. It returns an error if it cannot start. That happens if the tables are
// missing, inaccessible or of another version, or were restored without their sequences. It also
// happens if the outbox has another destination, or if one of Semel's publishers has invalid
// settings.
//
// If a publisher to RabbitMQ has a Declare, Run first waits up to 5 s for the broker, and returns an error if
// an exchange or a queue exists in another form. A later conflict does not end Run: the relay reports an issue
// that requires action, and resumes after the repair.
//
// With a synchronous standby, Run publishes only events that the standby has. After a failover, a
// restore or a restart of the server, it reads the table again from the beginning. It closes the
// connections of the pool on which it meets a read-only server.
//
// If the outbox table or its sequence is replaced or restarted meanwhile, Run logs an error and
// releases its shards. It continues as soon as its startup checks pass on the new table.
//
// # Several relays
//
// Up to 64 relays share the 256 shards. While a relay waits for the leases of a running or a killed
// one, it logs that.
//
// A relay that is frozen or cut off beyond its [RelayConfig.Lease] loses its shards. When it returns,
// its attempts in progress can still reach the broker, as duplicates behind later events. A compacted
// topic then keeps such a duplicate. After a database outage, a relay whose lease was the default of 12 s
// waits 12 s before it takes over an expired lease, so that the other relays can renew their leases first.
// A relay whose lease was 60 s, or is set in its Config, takes over at once.
//
// # The destination
//
// The outbox remembers where its first event was published: the system, and the topic, exchange, subject,
// queue or URL. So a mistyped destination that has confirmed no event is not remembered. Afterwards, a relay
// to another destination does not start, unless "semel outbox move" has allowed it.
//
// If such a relay is already running, it marks no event as published and releases its shards. It reports an issue
// that requires action, and waits for a move. Meanwhile Run does not return, and [Relay.Ready] passes. The events
// that it was sending may reach both destinations. A relay checks again after a failover, a restore or a restart
// of the server.
//
// Run cannot see the destination of your own publisher, or the target that a routing function chooses.
// A broker's addresses may change, so the relays and semel doctor only warn if those of two relays differ.
//
// A routed dead letter (see inbox.Config.DeadLetterRoute) is quarantined if it would be sent to the
// same destination as this outbox's ordinary events. Run compares it with one event of each
// aggregate type and type, among those that it has sent and up to 100,000 in the table.
//
// # Partial outages
//
// A slow topic delays only its own events. On Kafka, a partition without a leader counts as an
// outage, so its events just wait. With other publishers, the relay attributes the failures to the
// events themselves if it can publish other events. It quarantines them after [RelayConfig.MaxAge].
//
// # Failovers
//
// To be sure that a synchronous standby has the events, Run makes one commit that waits for it,
// after each read that finds events. While the standby is unavailable, the events wait, which does
// not count as an attempt. Without such a standby, a failover can remove an event that was
// published.
//
// After a failover, Run first finishes its attempts in progress. The order holds even if the
// database reuses values of seq. If the database has forgotten that an event was published, Run
// publishes it again under the same id. If relays exchange shards while Kafka confirms late, an
// older event's duplicate can come last, and a compacted topic then keeps it.
//
// Run accepts no read from a former primary that is read-only. It closes its connections to an
// unresponsive one once another server is the primary. Both need a connection string that finds the new
// primary. A failover can also undo the release of a stopped relay's shards, whose events then wait
// until its lease ends.
//
// # Replacing the outbox table or its sequence
//
// Run notices such a change, and starts again. If the sequence needs a repair, Run logs the necessary
// statement every minute, and waits for the repair. The events in a replaced table are not published,
// and the semel.events view still shows that table.
//
// Before you restart or lower the sequence, wait until no event is pending or in quarantine.
// Otherwise new events overtake those permanently. Also stop the relays before you use setval, because
// they can miss that change.
func (r *Relay) Run(ctx context.Context) error { return r.inner.Run(ctx) }

// Flush wakes the relays and waits until the events that were committed before the call are
// published, by any relay. It does not wait for an event that has a failed attempt, or for
// the later events that such an event blocks. It is safe for concurrent use.
//
// Call it while [Relay.Run] runs, and give ctx a deadline: Flush also waits while the broker or
// the database is unavailable. It returns an error if ctx ends first, or if the outbox
// is missing or inaccessible. The remaining events stay in the outbox.
func (r *Relay) Flush(ctx context.Context) error {
	if err := r.inner.Flush(ctx); err != nil {
		return fmt.Errorf("flush the outbox of schema %q: %w", r.cfg.Schema, err)
	}
	return nil
}

// Ready returns nil if the startup checks of [Relay.Run] pass and the database responds as a
// primary. Use it to serve a readiness probe. Ready does not check the broker, because events can
// be written while the broker is unavailable.
//
// Once the checks have passed, a call costs one read. It works without Run, and is safe for
// concurrent use.
func (r *Relay) Ready(ctx context.Context) error {
	if err := r.inner.Ready(ctx); err != nil {
		return fmt.Errorf("check the relay of schema %q: %w", r.cfg.Schema, err)
	}
	return nil
}

// forInner converts the settings for the inner relay, which also runs the purge loop.
func (c RelayConfig) forInner(shortLease time.Duration, purge func(context.Context)) relay.Config {
	inner := relay.Config{
		Schema:           c.Schema,
		Name:             c.Name,
		Engine:           c.Engine,
		Batch:            c.Batch,
		Window:           c.Window,
		MaxBlocked:       c.MaxBlocked,
		Lease:            c.Lease,
		ShortLease:       shortLease,
		AttemptTimeout:   c.AttemptTimeout,
		StatementTimeout: c.StatementTimeout,
		Poll:             c.Poll,
		RetryDelay:       c.RetryDelay,
		RetryMaxDelay:    c.RetryMaxDelay,
		MaxAge:           c.MaxAge,
		Continue:         c.Quarantine == Continue,
		Delete:           c.Done == Delete,
		Codec:            c.Codec,
		Validate:         c.Validate,
		Purge:            purge,
		Logger:           c.Logger,
	}
	if c.OnQuarantine != nil {
		inner.OnQuarantine = func(ctx context.Context, q relay.Quarantined) { c.OnQuarantine(ctx, Quarantined(q)) }
	}
	return inner
}

// AggregateType returns the aggregate type of a message that a relay publishes.
// Use it for routing, as in publisher.Route(outbox.AggregateType) on Kafka.
func AggregateType(msg *handler.Message) string { return msg.Origin.Topic }

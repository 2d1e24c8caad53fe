package relay

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// flushPoll is the delay between two reads of [Relay.Flush].
const flushPoll = 20 * time.Millisecond

// Flush waits for the events that are pending now. outbox.Relay.Flush has the contract.
//
// It reads the table and not the relay's memory, because other relays own some of the shards.
func (r *Relay) Flush(ctx context.Context) error {
	// last is the highest sequence number to wait for. Each read that finds a pending event sets it.
	last, notified := int64(math.MaxInt64), false
	for {
		newest, err := r.newestPending(ctx, last)
		switch {
		case sqlstate.IsMisinstalled(err):
			return err
		case err != nil: // Flush tries again after a broken connection or an outage.
		case newest == 0:
			return nil
		default:
			last = newest // Later events must not prolong the wait.
			r.Wake()
			// The relays of other processes are woken only once.
			notified = notified || Notify(ctx, r.env.db.pool, ChannelOf(r.env.cfg.Schema), "") == nil
		}
		pace.Sleep(flushPoll, ctx.Done())
		if ctx.Err() != nil {
			return cmp.Or(err, context.Cause(ctx))
		}
	}
}

// newestPending returns the highest seq up to last that a relay may publish now, or 0. It ignores the events
// that wait behind a failed event of their aggregate. A quarantined event blocks them too, unless
// [Config.Continue] is set.
func (r *Relay) newestPending(ctx context.Context, last int64) (seq int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, r.env.cfg.StatementTimeout)
	defer cancel()
	b := &pgx.Batch{}
	b.Queue(r.env.sql("flush"), last, !r.env.cfg.Continue).QueryRow(func(row pgx.Row) error { return row.Scan(&seq) })
	err = r.env.db.readPrimary(ctx, b)
	return seq, err
}

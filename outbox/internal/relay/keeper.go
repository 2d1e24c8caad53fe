package relay

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/outbox/internal/lease"
)

// errNoLeaseRows needs an operator, because a relay's role may not insert leases.
var errNoLeaseRows = errors.New("the table relay_leases lacks rows, as after pg_dump --schema-only, so events are not published: " +
	"run in Semel's schema: INSERT INTO relay_leases (lo, hi) SELECT lo, lo + 3 FROM generate_series(0, 252, 4) AS lo ON CONFLICT DO NOTHING")

// keeper acquires, renews and releases the relay's leases. A lease gives one relay the events of four
// shards, see package lease. The live relays divide the leases evenly, and each relay's part is its share.
//
// At each heartbeat, usually once a second, the keeper computes that share, releases the leases outside
// it, and acquires the missing ones. It records the result in the lease.Table, which the other
// components read.
//
// The keeper does not acquire a lease while events from an earlier ownership of that lease are in
// memory. Otherwise a newly read event could overtake one that is still being sent.
type keeper struct {
	*env
	state *state
	owner uuid.UUID   // owner is this relay's id in the tables relays and relay_leases.
	peers peers       // peers warns if another relay publishes to another destination.
	term  *lease.Term // term decides when the leases are renewed, and for how long.

	// waiting is active while other relays hold leases of the share.
	waiting trouble
}

func newKeeper(env *env, shared *state, self member, destination *relayhint.KnownDestination) *keeper {
	// The keeper has its own view of the pool, so that it can renew the leases while slow statements
	// hold all connections.
	own := *env
	own.db.pool = env.db.pool.ForLeases()
	return &keeper{
		env:   &own,
		state: shared,
		owner: self.id,
		peers: peers{env: &own, own: destination},
		term:  self.term,
	}
}

// run renews and rebalances the leases until ctx ends. Its statements use the context work, which
// outlasts ctx. If the shutdown cancelled a statement, the server could still run it, and acquire
// leases after the relay has released them all.
func (k *keeper) run(ctx, work context.Context) {
	heartbeat := min(k.cfg.Lease/6, time.Second)
	var failing trouble
	for ctx.Err() == nil {
		err := k.maintain(work)
		switch {
		case ctx.Err() != nil:
		case err != nil && failing.begins():
			k.log.ErrorContext(ctx, "relay cannot renew its leases: retrying; publishing pauses when they expire", slog.Any("error", err))
		case err == nil && failing.ends():
			k.log.InfoContext(ctx, "relay resumed renewing its leases")
		}
		pace.Sleep(heartbeat, ctx.Done())
	}
}

// maintain does the work of one heartbeat.
func (k *keeper) maintain(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, min(k.cfg.StatementTimeout, k.cfg.Lease/3))
	defer cancel()
	members, err := k.heartbeat(ctx)
	if err != nil {
		return err
	}
	share := k.share(members)
	if err := k.release(ctx, share); err != nil {
		return err
	}
	if err := k.acquire(ctx, share); err != nil {
		return err
	}
	k.peers.compare(ctx, members)
	return k.reportWait(ctx, share)
}

// reportWait logs the start and the end of a wait for other relays' leases. If another relay has
// crashed, the wait lasts until its leases expire, and without a log this relay would seem to hang. A
// wait for a lease without a row would never end, so it is an error.
func (k *keeper) reportWait(ctx context.Context, share lease.Set) error {
	k.state.mu.Lock()
	missing := share &^ k.state.leases.Held()
	k.state.mu.Unlock()
	if missing == 0 && k.waiting.ends() {
		k.log.InfoContext(ctx, "relay has taken over the leases that it waited for")
	}
	if missing == 0 {
		return nil
	}
	var shards, seconds, withoutRow int
	var holders string
	if err := k.db.each(ctx, []any{&shards, &holders, &seconds, &withoutRow}, func() {}, k.sql("holders"), k.owner, missing.FirstShards()); err != nil {
		return fmt.Errorf("look for the holders of leases: %w", err)
	}
	if withoutRow > 0 {
		return errNoLeaseRows
	}
	if shards > 0 && k.waiting.begins() {
		k.log.InfoContext(ctx, "relay is waiting for other relays' leases to be released or to expire",
			slog.Int("shards", shards), slog.String("held_by", holders), slog.Duration("expire_in", time.Duration(seconds)*time.Second))
	}
	return nil
}

// share returns the leases that belong to this relay. members has the sorted ids of the live relays.
func (k *keeper) share(members [][16]byte) lease.Set {
	rank := slices.Index(members, [16]byte(k.owner))
	if rank < 0 {
		// This relay's row has expired after a clock change or a long freeze. It counts itself as the last.
		return lease.Share(len(members), len(members)+1)
	}
	return lease.Share(rank, len(members))
}

// heartbeat returns the live relays, and renews the leases if that is due. Either way it runs one
// statement. It chooses that statement only when it has a connection, because a long wait for the
// pool can make a renewal due.
func (k *keeper) heartbeat(ctx context.Context) (members [][16]byte, err error) {
	err = k.db.use(ctx, func(conn *pgx.Conn) (err error) {
		if k.term.IsDue(time.Now()) {
			members, err = k.renew(ctx, conn)
		} else {
			members, err = k.members(ctx, conn)
		}
		return err
	})
	return members, err
}

// members returns the live relays, and renews nothing.
func (k *keeper) members(ctx context.Context, conn *pgx.Conn) (members [][16]byte, _ error) {
	var id [16]byte
	if err := pgscan.Each(ctx, conn, []any{&id}, func() { members = append(members, id) }, k.sql("members")); err != nil {
		return nil, fmt.Errorf("look for other relays: %w", err)
	}
	k.term.Answered(time.Now()) // if heartbeats are answered late, the term asks for longer leases
	return members, nil
}

// renew registers the relay as alive, and extends the leases that it still owns. It returns the live relays.
func (k *keeper) renew(ctx context.Context, conn *pgx.Conn) (members [][16]byte, _ error) {
	began := time.Now()
	length := k.term.Length(began)
	var ids []int16
	var epochs []int64 // an epoch identifies one period of ownership of a lease
	if err := conn.QueryRow(ctx, k.sql("renew"), k.owner, k.cfg.Name, length, k.cfg.Lease).Scan(&ids, &epochs, &members); err != nil {
		return nil, fmt.Errorf("renew leases: %w", err)
	}
	k.term.Renewed(length, began, time.Now())
	var renewed lease.Grants
	for i, id := range ids {
		renewed.Add(lease.Grant{Lease: lease.ID(id), Epoch: epochs[i]})
	}
	k.keepOnly(ctx, &renewed, k.deadline(began, length))
	return members, nil
}

// keepOnly makes the lease.Table match the result of a renewal.
func (k *keeper) keepOnly(ctx context.Context, renewed *lease.Grants, deadline time.Time) {
	s := k.state
	s.mu.Lock()
	now := time.Now()
	readable := s.leases.Readable(now).Leases()
	lost := s.leases.Renew(renewed, deadline)
	s.giveUp(lost)

	// If the answer to an acquiring statement was lost, the renewal returns leases that the relay does not
	// know. The relay adopts them, unless events from an earlier ownership are still in memory.
	if unknown := renewed.Leases() &^ s.leases.Held(); unknown != 0 {
		s.gain(renewed.Only(unknown&^s.memory.leases()), deadline)
	}
	if s.leases.Readable(now).Leases() != readable { // An ordinary renewal must not cause a poll.
		s.wakeReader.send()
	}
	s.mu.Unlock()

	for id := range lost.All() {
		k.counters.leasesLost.Add(1)
		k.log.WarnContext(ctx, "relay lost shards to another relay: lease not renewed in time", slog.Int("first_shard", int(id)))
	}
}

// release releases the leases outside the share, once they have no events in memory.
func (k *keeper) release(ctx context.Context, share lease.Set) error {
	s := k.state
	s.mu.Lock()
	idle := s.leases.LeaveOutside(share)
	if idle.Leases() != 0 {
		idle = idle.Only(^s.memory.leases())
	}
	s.mu.Unlock()
	if idle.Leases() == 0 {
		return nil
	}

	// LeaveOutside has marked these leases as leaving, and the reader takes no event of such a lease. So they
	// still have no events in memory, although the mutex is no longer held.
	if err := k.db.exec(ctx, k.sql("release"), k.owner, idle.Leases().FirstShards(), idle.Epochs()); err != nil {
		return fmt.Errorf("release leases: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.giveUp(idle.Leases())
	return nil
}

// acquire takes the free leases of the share.
func (k *keeper) acquire(ctx context.Context, share lease.Set) error {
	s := k.state
	s.mu.Lock()
	wanted := share &^ s.leases.Held()
	if wanted != 0 {
		wanted &^= s.memory.leases()
	}
	s.mu.Unlock()
	if wanted == 0 {
		return nil
	}

	began, length := time.Now(), k.term.Current()
	var acquired lease.Grants
	var g lease.Grant

	// After a database outage, an expired lease may belong to a live relay: see [lease.Term.MayTakeExpired].
	err := k.db.each(ctx, []any{&g.Lease, &g.Epoch}, func() { acquired.Add(g) },
		k.sql("acquire"), k.owner, length, wanted.FirstShards(), k.term.MayTakeExpired(began))
	if err != nil {
		return fmt.Errorf("acquire leases: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.gain(&acquired, k.deadline(began, length))
	return nil
}

// deadline returns the latest time at which the sender may start an attempt, so that the attempt
// ends before the lease expires. To be safe, began is a time before the database granted the lease.
func (k *keeper) deadline(began time.Time, length time.Duration) time.Time {
	return began.Add(length - k.cfg.AttemptTimeout)
}

// leave releases all leases. After an error they expire instead.
func (k *keeper) leave(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, k.cfg.StatementTimeout)
	defer cancel()
	k.state.mu.Lock()
	k.state.giveUp(k.state.leases.Held())
	k.state.mu.Unlock()
	k.term.Left()
	if err := k.db.exec(ctx, k.sql("leave"), k.owner); err != nil {
		k.log.WarnContext(ctx, "relay could not release its leases: other relays take over when they expire", slog.Any("error", err))
	}
}

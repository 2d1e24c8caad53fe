package relay

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/outbox/internal/lease"
)

// member is the identity under which other relays and operators see this relay.
//
// It stays the same when a new run starts. After a restore, the database may still show the leases
// of an earlier run. With the same id, the new run can use them without waiting for their expiry.
type member struct {
	id uuid.UUID

	// term chooses the length of the relay's leases, which is longer after a late heartbeat. It outlasts a
	// run too, so that the run after a failover knows that heartbeats were late.
	term *lease.Term

	// activity records the relay's starts, its outages and the backlog for package history.
	activity *activity.Recorder
}

func (r *Relay) newMember() member {
	env, id := r.env, uuid.Must(uuid.NewV7())
	term := lease.NewTerm(env.cfg.ShortLease, env.cfg.Lease, time.Now())
	return member{id: id, term: term, activity: activity.New(activity.Config{
		Pool: env.db.pool.Pool, Schema: env.cfg.Schema, Name: env.cfg.Name, Retention: activity.DefaultRetention, Logger: env.log,
		ID: id, Destination: relayhint.DestinationOf(r.publisher).Record(),
	})}
}

// run holds the components that publish from one table on one server. If the table or the server is
// replaced, the relay starts a new run.
type run struct {
	*env
	keeper   *keeper       // keeper maintains the leases, which give this relay its part of the outbox.
	listener listener      // listener wakes the reader on a NOTIFY.
	hints    *hintReceiver // hints passes on the wake-ups from this process's writers.
	reader   *reader       // reader finds the events to publish.
	sender   *sender       // sender gives them to the publisher.
	recorder *recorder     // recorder writes the results to the table.
	results  *resultQueue  // results leads from the sender to the recorder.
	binding  *binding      // binding ends the run if the outbox has another destination.
}

func (r *Relay) newRun(outbox *table, self member) *run {
	env := outbox.env
	shared := newState(env, streamCapacity(env.cfg, r.publisher))
	results := newResultQueue()
	sender := newSender(env, shared, r.publisher, results, self.activity)
	binding := newBinding(env, relayhint.DestinationOf(r.publisher).Identity())
	reader := newReader(env, shared, outbox, binding, sender, r.written)
	return &run{
		env:      env,
		keeper:   newKeeper(env, shared, self, relayhint.DestinationOf(r.publisher)),
		listener: listener{env: env, written: r.written, hinted: reader.hinted},
		hints:    &hintReceiver{env: env, state: shared, reader: reader.hinted, forward: newSignal()},
		reader:   reader,
		sender:   sender,
		recorder: &recorder{env: env, state: shared, results: results, binding: binding, owner: self.id},
		results:  results,
		binding:  binding,
	}
}

// publish runs the components until ctx ends, or the server or the table changes. Then it waits for
// the attempts in progress, records their results, and releases the leases. When the context
// attempts ends, the attempts in progress are cancelled.
//
// The run also ends if the outbox has another destination. Only then publish returns an error.
func (r *run) publish(ctx, attempts context.Context) (refusal error) {
	// The shutdown has stages, so there are three contexts. ctx ends the reading. work outlives ctx, so that
	// the relay can still record results and release its leases. sending ends with work or with attempts.
	ctx, stopReading := context.WithCancel(ctx)
	work, stopWorking := context.WithCancel(context.WithoutCancel(ctx))
	defer stopWorking()
	sending, stopSending := context.WithCancel(work)
	defer stopSending()
	defer context.AfterFunc(attempts, stopSending)()
	r.binding.endRun = stopReading

	var leasing, recording, purging sync.WaitGroup
	leasing.Go(func() { r.keeper.run(ctx, work) })
	leasing.Go(func() { r.listener.run(ctx) })
	leasing.Go(func() { r.hints.run(ctx) })
	leasing.Go(func() { r.reader.logReader.runEngine(ctx) })
	purging.Go(func() { r.cfg.Purge(ctx) })
	recording.Go(func() { r.recorder.run(work) })
	r.sender.work = sending
	r.reader.run(ctx)

	stopReading()
	r.sender.stop()
	if left := r.results.awaitEmpty(2 * r.cfg.StatementTimeout); left > 0 {
		r.log.WarnContext(ctx, "relay stopped before recording published events: they will be republished under the same ids",
			slog.Int("events", left))
	}
	leasing.Wait() // No lease is acquired after this.
	r.keeper.leave(work)
	stopWorking()
	recording.Wait()
	purging.Wait() // The purge comes last, so that a slow archive does not delay the handover.
	return r.binding.refused()
}

package relay

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/tables/destinations"
)

// binding keeps a run from marking events as published unless the outbox has recorded the run's destination.
// It is safe for concurrent use.
//
// A relay records its destination only after a broker has confirmed an event, because until then the
// destination may be a typo. So relays to different destinations can all start on a new outbox. The first
// to record its own wins. The others end their runs and mark nothing, so the winner publishes their events.
//
// Each run has its own binding, because a failover or a restore can remove or change the record.
type binding struct {
	*env
	store destinations.Store
	own   relayhint.Identity

	// isBound is set once the run has seen its destination recorded. It then sends no further statement.
	isBound atomic.Bool

	// refusal is set once the run has seen another destination recorded. It stays even if an operator
	// allows this one a moment later, because the recorder has dropped results.
	refusal atomic.Pointer[error]

	// endRun is called after a refusal. [run.publish] sets it.
	endRun func()
}

func newBinding(env *env, own relayhint.Identity) *binding {
	b := &binding{env: env, store: destinations.NewStore(env.cfg.Schema), own: own}
	b.isBound.Store(own == "") // An unknown destination can be neither recorded nor refused.
	return b
}

// check returns a refusal, and ends the run, if the outbox has recorded another destination.
func (b *binding) check(ctx context.Context) error {
	return b.decide(ctx, func(ctx context.Context, conn *pgx.Conn) (bool, error) {
		return b.store.Check(ctx, conn, b.own)
	})
}

// bind is like [binding.check], but also records the run's destination if the outbox has none.
func (b *binding) bind(ctx context.Context) error {
	return b.decide(ctx, func(ctx context.Context, conn *pgx.Conn) (bool, error) {
		return true, b.store.Admit(ctx, conn, b.own)
	})
}

// decide calls ask, unless the run is already bound or refused.
func (b *binding) decide(ctx context.Context, ask func(context.Context, *pgx.Conn) (isRecorded bool, _ error)) error {
	if err := b.refused(); err != nil || b.isBound.Load() {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, b.cfg.StatementTimeout)
	defer cancel()
	return b.db.use(ctx, func(conn *pgx.Conn) error {
		isRecorded, err := ask(ctx, conn)
		switch {
		case control.IsRefusal(err):
			b.refusal.Store(&err)
			b.endRun()
		case err == nil && isRecorded:
			b.isBound.Store(true)
		}
		return err
	})
}

// refused returns the refusal that has ended the run, or nil.
func (b *binding) refused() error {
	if err := b.refusal.Load(); err != nil {
		return *err
	}
	return nil
}

// awaitMove reports the refusal of a run to operators. It returns when the outbox allows the relay's
// destination, or when ctx has ended. Meanwhile the relay holds no lease.
func (r *Relay) awaitMove(ctx context.Context, self member, refusal error) {
	defer self.activity.Pause(activity.WrongDestination, "", refusal)()
	var logged pace.Throttle
	for ctx.Err() == nil {
		if logged.DueEvery(time.Minute) {
			r.env.log.ErrorContext(ctx, "relay has stopped publishing: the outbox has another destination", slog.Any("error", refusal))
			_ = self.activity.Flush(ctx) // After an error, the next periodic write records the pause.
		}
		pace.Sleep(inspectEvery, ctx.Done())
		if r.checkDestination(ctx) == nil {
			return
		}
	}
}

// checkDestination returns a refusal if the outbox has recorded another destination.
func (r *Relay) checkDestination(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, r.env.cfg.StatementTimeout)
	defer cancel()
	_, err := destinations.NewStore(r.env.cfg.Schema).Check(ctx, r.env.db.pool, relayhint.DestinationOf(r.publisher).Identity())
	return err
}

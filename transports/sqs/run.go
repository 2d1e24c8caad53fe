package sqs

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/semel-go/semel/internal/brokers/leasing"
	"github.com/semel-go/semel/internal/pace"
)

// longVisibility is the queue's visibility timeout above which the source warns. After a crash, messages stay
// hidden for that timeout.
const longVisibility = 5 * time.Minute

// run is one call of [Source.Run]. It receives messages, and gives those of each receive to its holder, which
// delivers them and keeps them hidden in the queue until each is deleted or released.
type run struct {
	source *Source
	holder *leasing.Holder

	// settings is read before the first receive, and then never changes.
	settings settings

	// batch is the number of messages that a receive asks for.
	batch int

	// room lets the run hold at most SourceConfig.Prefetch messages. The holder frees a message's room.
	// helpers limits the goroutines of [run.help].
	room, helpers *semaphore.Weighted

	// helping counts the goroutines of help.
	helping sync.WaitGroup

	// failed holds the receives whose answer may have been lost. Each has an id, and a repeat under that id
	// gets the same messages from SQS: see [attempt].
	failed unansweredReceives
}

// drain waits for all goroutines, after poll has returned.
func (r *run) drain() {
	r.helping.Wait()
	r.holder.Drain()
}

// poll receives until ctx ends. It returns an error only if SQS refuses a request before the first
// successful receive.
func (r *run) poll(ctx context.Context) error {
	tries := r.source.health.NewRetry()
	defer tries.Reset()
	started := false
	for {
		// A paused source makes no receive whose success could end the report of an outage, so that report ends here.
		if r.source.gate.IsPaused() {
			tries.Reset()
		}
		err := r.readSettings(ctx)
		if err == nil {
			_, err = r.receive(ctx)
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case err == nil:
			started = true
			tries.Reset()
		case !started && (classify(err) == refused || classify(err) == invalid):
			return err
		default:
			pace.Sleep(tries.Fail(ctx, err), ctx.Done())
		}
	}
}

// readSettings reads the queue's visibility timeout and redrive policy, unless an earlier call has read them.
func (r *run) readSettings(ctx context.Context) (err error) {
	if r.settings == (settings{}) && r.source.gate.Await(ctx) {
		r.settings, err = r.source.queue.settings(ctx)
		if r.settings.visibility > longVisibility {
			r.source.log.WarnContext(ctx, "the queue's visibility timeout is long: after a crash, messages and their FIFO groups wait for it",
				slog.Duration("timeout", r.settings.visibility), slog.String("todo", "set it to 30 s; the source renews it for slow handlers"))
		}
	}
	return err
}

// receive makes one request, and reports whether it got a full batch. It first waits until
// such a batch has room, because SQS charges the same for one message as for ten.
func (r *run) receive(ctx context.Context) (full bool, err error) {
	if err := r.room.Acquire(ctx, int64(r.batch)); err != nil {
		return false, err
	}
	if !r.source.gate.Await(ctx) {
		return false, ctx.Err() // the run is ending, so no later receive needs the room
	}
	asked := r.failed.next(r.settings.visibility) // a failed receive to repeat, or else a new one
	received, err := r.source.queue.receive(ctx, asked.id, r.batch, r.source.config.WaitTime, r.settings.visibility)
	// A failed receive is repeated under the same id, unless SQS may have refused that id.
	if err != nil && classify(err) != invalid {
		r.failed.add(asked)
	}
	r.room.Release(int64(r.batch - len(received)))
	if len(received) == 0 {
		return false, err
	}
	r.startLease(ctx, received, asked.began)
	full = len(received) == r.batch
	if full && r.helpers.TryAcquire(1) {
		r.helping.Go(func() { r.help(ctx) })
	}
	return full, nil
}

// help receives concurrently with poll while there is a backlog. One receive at a time would allow only
// ten messages for each round trip. help just ends at a failure, because poll meets it too and reports it.
func (r *run) help(ctx context.Context) {
	defer r.helpers.Release(1)
	for full := true; full; {
		full, _ = r.receive(ctx)
	}
}

package jetstream

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/semaphore"

	"github.com/semel-go/semel/internal/brokers/leasing"
	"github.com/semel-go/semel/internal/pace"
)

// inspectEvery is how often a run reads the consumer's settings again. An operator can change them at any time,
// and only an open pull hears of a deletion.
const inspectEvery = 5 * time.Second

// run is one call of [Source.Run]. It pulls messages and gives them to its holder or its keeper, which deliver
// them and renew their leases. Only the goroutine of [run.poll] uses the changing fields.
type run struct {
	source   *Source
	consumer consumer
	holder   *leasing.Holder
	keeper   *keeper

	// room lets the run hold at most SourceConfig.Prefetch messages. The holder frees a message's room.
	room *semaphore.Weighted

	// settings and current describe the consumer at the last successful inspection. inspectAt is the time of the next.
	settings  natsjs.ConsumerConfig
	current   *incarnation
	inspectAt time.Time

	// hasPulled is set once a pull has brought a message, or has ended normally.
	hasPulled bool

	// taken is closed when the sink has taken all messages of the holder so far.
	taken <-chan struct{}
}

// poll pulls until ctx ends. It returns an error only if the server refuses the source before its first pull.
func (r *run) poll(ctx context.Context) error {
	tries := r.source.health.NewRetry()
	defer tries.Reset()
	for ctx.Err() == nil {
		switch err := r.step(ctx); {
		case err == nil, ctx.Err() != nil:
			tries.Reset()
		case !r.hasPulled && isRefusal(err):
			return err
		default:
			r.inspectAt = time.Time{} // the consumer may have been replaced
			pace.Sleep(tries.Fail(ctx, err), ctx.Done())
		}
	}
	return nil
}

// step inspects the consumer if that is due, and then makes one pull. If the source is paused or full until the
// next inspection, it makes none.
func (r *run) step(ctx context.Context) error {
	if _, err := r.consumer.connection.open(ctx); err != nil {
		return err
	}
	if !time.Now().Before(r.inspectAt) || r.current.isDeleted.Load() {
		if err := r.inspect(ctx); err != nil {
			return err
		}
	}

	// A pull asks for at most half of Prefetch, so that one slow message does not stop the pulls.
	free := min(max(r.source.config.Prefetch/2, 1), maxBatch, cmp.Or(r.settings.MaxRequestBatch, maxBatch))
	if !r.awaitRoom(ctx, free) {
		return nil
	}
	defer func() { r.room.Release(int64(free)) }()
	err := r.consumer.pull(free, &r.settings, func(burst []*nats.Msg) error {
		held, err := r.hold(ctx, burst)
		free, r.hasPulled = free-held, r.hasPulled || held > 0
		return err
	})
	if err != nil {
		return fmt.Errorf("pull messages: %w", err)
	}
	r.hasPulled = true
	return nil
}

// inspect reads and checks the consumer's settings, and notices its deletion.
func (r *run) inspect(ctx context.Context) error {
	info, err := r.consumer.inspect(ctx)
	if r.current != nil {
		r.current.note(info, err)
	}
	if err != nil {
		return err
	}
	if r.current == nil || r.current.isDeleted.Load() {
		r.current = newIncarnation(info.Created)
	}
	r.current.term.Store(int64(termOf(&info.Config)))
	r.settings, r.inspectAt = info.Config, time.Now().Add(inspectEvery)
	return nil
}

// awaitRoom acquires room for n messages, and waits out a pause. It returns false, without that room,
// if ctx ends or the next inspection is due first.
func (r *run) awaitRoom(ctx context.Context, n int) bool {
	ctx, cancel := context.WithDeadline(ctx, r.inspectAt)
	defer cancel()
	if r.room.Acquire(ctx, int64(n)) != nil {
		return false
	}
	if !r.source.gate.Await(ctx) {
		r.room.Release(int64(n))
		return false
	}
	return true
}

// hold gives the messages of burst to the holder, and returns their number. The server redelivers the others.
//
// Messages reach the sink in the order of their arrival. But a message near MaxDeliver goes to the keeper, and so
// passes those that wait for a full sink, which stores it at once.
func (r *run) hold(ctx context.Context, burst []*nats.Msg) (held int, err error) {
	var unusable error
	if slices.ContainsFunc(burst, lacksPayload) { // HeadersOnly may have been set since the last inspection
		unusable = r.inspect(ctx)
	}
	limit := r.settings.MaxDeliver
	var usual []leasing.Received
	for _, m := range burst {
		meta, metaErr := m.Metadata()
		if metaErr != nil {
			err = fmt.Errorf("read a message's reply subject: %w", metaErr)
			continue
		}
		var last *nats.MsgMetadata
		if limit > 0 && int(meta.NumDelivered) >= limit {
			last = meta
		}
		if unusable != nil {
			if last != nil {
				r.reportDrop(ctx, last)
			}
			continue
		}
		held++
		received := leasing.Received{Message: r.source.config.message(m, meta), Handle: m.Reply, Group: m.Reply}
		received.NearLimit = limit > 0 && int(meta.NumDelivered) > limit/2
		if received.NearLimit {
			r.keeper.hold(&lease{run: r, of: r.current, last: last}, received)
		} else {
			usual = append(usual, received)
		}
	}
	if len(usual) > 0 {
		r.taken = r.holder.Hold(ctx, leasing.Batch{Broker: &lease{run: r, of: r.current}, Messages: usual, After: r.taken})
	}
	return held, cmp.Or(unusable, err)
}

// reportDrop logs each message, so that an operator can publish it again.
func (r *run) reportDrop(ctx context.Context, meta *nats.MsgMetadata) {
	r.source.config.Logger.ErrorContext(ctx, "JetStream is dropping a message after its last delivery: publish it again, and remove MaxDeliver",
		slog.String("queue", r.source.name), slog.Uint64("stream_sequence", meta.Sequence.Stream))
}

// drain waits until the run has no messages. Call it after poll.
func (r *run) drain(ctx context.Context) {
	// Replicas often stop together. The open pull of another one would take a released message, and use one of its
	// deliveries. The holder releases nothing before its Drain.
	if r.settings.MaxDeliver > 0 {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*pullWait)
		defer cancel()
		_ = r.room.Acquire(ctx, int64(r.source.config.Prefetch)) // it succeeds if no message is left
	}
	r.holder.Drain()
	r.keeper.drain() // its messages may have waited for those of the holder
}

// lacksPayload reports whether the server has replaced the payload of m by its size.
func lacksPayload(m *nats.Msg) bool { return len(m.Data) == 0 && m.Header.Get(nats.MsgSize) != "" }

package jetstream

import (
	"cmp"
	"context"
	"fmt"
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

// run is one call of [Source.Run]. It pulls messages and gives them to its holder, which delivers them and renews
// their leases. Only the goroutine of [run.poll] uses the changing fields.
type run struct {
	source   *Source
	consumer consumer
	holder   *leasing.Holder

	// room lets the run hold at most SourceConfig.Prefetch messages. The holder frees a message's room.
	room *semaphore.Weighted

	// settings and current describe the consumer at the last successful inspection. inspectAt is the time of the next.
	settings  natsjs.ConsumerConfig
	current   *incarnation
	inspectAt time.Time

	// hasPulled is set once a pull has brought a message, or has ended normally.
	hasPulled bool

	// usual and urgent are closed when the sink has taken all messages so far: urgent for those near the
	// consumer's MaxDeliver, and usual for the others.
	usual, urgent <-chan struct{}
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
	if !time.Now().Before(r.inspectAt) {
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
	err := r.consumer.pull(free, min(pullWait, cmp.Or(r.settings.MaxRequestExpires, pullWait)), func(burst []*nats.Msg) error {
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
	if r.current != nil && (isMissing(err) || err == nil && !info.Created.Equal(r.current.created)) {
		r.current.isDeleted.Store(true)
		r.current = nil
	}
	if err != nil {
		return err
	}
	if r.current == nil {
		r.current = &incarnation{created: info.Created}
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
// Messages reach the sink in the order of their arrival. But a message near MaxDeliver passes those that wait for
// a full sink, which stores it at once. It also has its own lease, so that the return of another cannot release it.
func (r *run) hold(ctx context.Context, burst []*nats.Msg) (held int, err error) {
	if slices.ContainsFunc(burst, lacksPayload) { // HeadersOnly may have been set since the last inspection
		if err := r.inspect(ctx); err != nil {
			return 0, err
		}
	}
	var usual []leasing.Received
	for _, m := range burst {
		meta, metaErr := m.Metadata()
		if metaErr != nil {
			err = fmt.Errorf("read a message's reply subject: %w", metaErr)
			continue
		}
		held++
		received := leasing.Received{Message: r.source.config.message(m, meta), Handle: m.Reply, Group: m.Reply}
		received.NearLimit = r.settings.MaxDeliver > 0 && int(meta.NumDelivered) > r.settings.MaxDeliver/2
		if received.NearLimit {
			r.urgent = r.startLease(ctx, r.urgent, received)
		} else {
			usual = append(usual, received)
		}
	}
	if len(usual) > 0 {
		r.usual = r.startLease(ctx, r.usual, usual...)
	}
	return held, err
}

func (r *run) startLease(ctx context.Context, after <-chan struct{}, messages ...leasing.Received) <-chan struct{} {
	return r.holder.Hold(ctx, leasing.Batch{Broker: &lease{run: r, of: r.current}, Messages: messages, After: after})
}

// lacksPayload reports whether the server has replaced the payload of m by its size.
func lacksPayload(m *nats.Msg) bool { return len(m.Data) == 0 && m.Header.Get(nats.MsgSize) != "" }

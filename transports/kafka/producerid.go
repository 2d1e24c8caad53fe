package kafka

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/internal/jitter"
)

// askEachTimeout bounds the wait for a broker that may be unavailable while the others work.
const askEachTimeout = 500 * time.Millisecond

// producerID keeps a client from asking for its producer id too early. It is safe for
// concurrent use.
//
// An idempotent client needs that id before it sends a record. Brokers refuse the id to a user who may
// write to no topic. The client keeps that refusal for ever, and fails all records with it. So producerID
// first asks with a request of its own, whose result the client does not keep.
type producerID struct {
	client *kgo.Client

	obtained atomic.Bool
	refused  atomic.Bool // refused is set once a broker has refused the id.
}

// obtain returns nil if the client has its id, and so may be given records.
func (p *producerID) obtain(ctx context.Context) error {
	if p.obtained.Load() {
		return nil
	}
	if isTransactional(p.client) {
		p.obtained.Store(true) // The caller's BeginTransaction has obtained the id.
		return nil
	}
	if timeout, _ := p.client.OptValue(kgo.RecordDeliveryTimeout).(time.Duration); timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}

	if err := p.awaitBroker(ctx); err != nil {
		return err
	}
	if err := p.askBrokers(ctx); err != nil {
		p.refused.Store(true)
		return fmt.Errorf("obtain a producer id: %w: grant the client Write on its topics", err)
	}
	if ctx.Err() != nil { // askBrokers returns nil without an answer too, and that answer may be a refusal.
		return fmt.Errorf("obtain a producer id: %w", context.Cause(ctx))
	}

	// No broker has refused, so the client may now ask for its own id.
	_, _, err := p.client.ProducerID(ctx)
	if isRefusal(err) {
		return fmt.Errorf("obtain a producer id: %w: the client keeps this earlier refusal, so restart the process", err)
	}
	p.obtained.Store(true) // The client retries other errors while it has records.
	return nil
}

func isTransactional(client *kgo.Client) bool {
	id, _ := client.OptValue(kgo.TransactionalID).(string)
	return id != ""
}

// awaitBroker waits until a broker answers, as the client does for a record.
func (p *producerID) awaitBroker(ctx context.Context) error {
	delays := jitter.New(100*time.Millisecond, time.Second)
	for {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{} // Nil would ask for all topics.
		_, err := req.RequestWith(ctx, p.client)
		if err == nil || p.client.Context().Err() != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: reach a broker: %w", context.Cause(ctx), err)
		case <-time.After(delays.NextBackOff()):
		}
	}
}

// askBrokers returns a broker's refusal, or nil. Usually it asks only one broker. If an earlier call has met
// a refusal, all brokers must agree: a new ACL reaches them at different times, and the client may ask any.
func (p *producerID) askBrokers(ctx context.Context) error {
	if err := askForID(ctx, p.client); err != nil || !p.refused.Load() {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, askEachTimeout)
	defer cancel()
	var asking errgroup.Group
	for _, broker := range p.client.DiscoveredBrokers() {
		asking.Go(func() error { return askForID(ctx, broker) })
	}
	return asking.Wait()
}

// askForID returns the broker's refusal, or nil. The client handles all other failures itself.
func askForID(ctx context.Context, broker kmsg.Requestor) error {
	resp, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, broker)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if isRefusal(err) {
		return err
	}
	return nil
}

// isRefusal reports whether err is an answer that the client does not retry.
func isRefusal(err error) bool {
	answer, ok := errors.AsType[*kerr.Error](err)
	return ok && !answer.Retriable
}

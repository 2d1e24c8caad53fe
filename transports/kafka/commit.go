package kafka

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/internal/brokers/kafkaowner"
	"github.com/semel-go/semel/internal/jitter"
)

const (
	commitInterval = 500 * time.Millisecond
	// commitTimeout is long, so that commits rarely time out. A commit that has timed out may still reach the
	// broker after a later one, and would then move the offset back.
	commitTimeout = time.Minute
	// recommitDelay is how long an unanswered commit may still arrive and move
	// the offset back. After this delay all offsets are committed again.
	recommitDelay = 30 * time.Second
)

// committer commits settled offsets to Kafka, periodically and on demand. An offset is settled when
// the sink, usually an inbox, has finished all earlier records. If the sink also keeps offsets in its
// database, the [offsetWriter] writes them there first. The committer uses one goroutine, so commits
// stay in order.
type committer struct {
	member *member

	// recommitAfter is recommitDelay, except in tests.
	recommitAfter time.Duration

	// soon requests an early commit.
	soon chan struct{}

	// flushes passes the requests of [committer.flush] to run.
	flushes chan flush

	// done is closed when run has returned.
	done chan struct{}

	// recommit is when to commit all offsets again, after an unanswered commit. It
	// is zero if that is not needed.
	recommit time.Time
}

// flush is a request to commit all settled offsets.
type flush struct {
	ctx  context.Context //nolint:containedctx // passed to the committer's goroutine
	done chan struct{}
}

func newCommitter(m *member) *committer {
	return &committer{
		member:        m,
		recommitAfter: m.source.recommitAfter,
		soon:          make(chan struct{}, 1), // one pending signal is enough
		flushes:       make(chan flush),
		done:          make(chan struct{}),
	}
}

// run commits until ctx ends. It makes no final commit.
func (c *committer) run(ctx context.Context) {
	defer close(c.done)
	ticker := time.NewTicker(c.member.source.commitEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			c.commit(ctx)
		case <-c.soon:
			c.commit(ctx)
		case f := <-c.flushes:
			c.commitAll(ctx, f.ctx)
			close(f.done)
		}
	}
}

// flush commits all settled offsets. It waits for the commit or the end of ctx.
func (c *committer) flush(ctx context.Context) {
	f := flush{ctx, make(chan struct{})}
	select {
	case c.flushes <- f:
	case <-c.done:
		return
	case <-ctx.Done():
		return
	}
	select {
	case <-f.done:
	case <-c.done:
	case <-ctx.Done():
	}
}

// commitSoon asks for a commit before the interval is over.
func (c *committer) commitSoon() {
	select {
	case c.soon <- struct{}{}:
	default:
	}
}

// commitAll retries the commit until it succeeds or either context ends.
func (c *committer) commitAll(ctx, until context.Context) {
	delays := jitter.New(100*time.Millisecond, time.Second)
	for !c.commit(ctx) {
		select {
		case <-ctx.Done():
			return
		case <-until.Done():
			return
		case <-time.After(delays.NextBackOff()):
		}
	}
}

// commit commits the changed offsets and reports whether the broker accepted
// all of them. The next call retries offsets that were refused, for example
// during a rebalance or a coordinator change.
func (c *committer) commit(ctx context.Context) (ok bool) {
	// An unanswered commit may have reached the broker late, and moved offsets back. So when recommit is due,
	// the unchanged offsets are committed too.
	all := !c.recommit.IsZero() && time.Now().After(c.recommit)
	points := map[partition]commitPoint{}
	assignments := map[partition]*assignment{}
	offsets := map[string]map[int32]kgo.EpochOffset{}
	for _, a := range c.member.all() {
		point, changed := a.position(all)
		if !changed {
			continue
		}
		p := a.partition
		if offsets[p.topic] == nil {
			offsets[p.topic] = map[int32]kgo.EpochOffset{}
		}
		offsets[p.topic][p.id] = point.offset
		points[p], assignments[p] = point, a
	}
	if all {
		c.recommit = time.Time{}
	}
	if len(offsets) == 0 {
		c.member.steps.commit.set(nil)
		return true
	}

	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	ctx = kgo.PreCommitFnContext(ctx, func(req *kmsg.OffsetCommitRequest) error {
		setMetadata(req, points, c.member.consumer)
		return nil
	})
	var refused error
	c.member.client.CommitOffsetsSync(ctx, offsets, func(_ *kgo.Client, req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, err error) {
		if err != nil {
			c.recommit = time.Now().Add(c.recommitAfter)
			refused = err
			return
		}
		refused = eachCommitted(req, resp, func(p partition) {
			if a := assignments[p]; a != nil {
				a.committed(points[p])
			}
		})
	})
	c.member.steps.commit.set(refused)
	if refused != nil {
		c.member.source.health.commitFailed()
		c.member.report.warn("offset commit failed; retrying", refused)
	}
	return refused == nil
}

// setMetadata writes the owner state (running or drained, see [suspectRange]) and the consumer's name into
// req.
func setMetadata(req *kmsg.OffsetCommitRequest, points map[partition]commitPoint, consumer string) {
	for i := range req.Topics {
		topic := &req.Topics[i]
		for j := range topic.Partitions {
			p := &topic.Partitions[j]
			owner := kafkaowner.Format(points[partition{topic.Topic, p.Partition}].owner, consumer)
			p.Metadata = &owner
		}
	}
}

// eachCommitted calls done for each committed partition and returns the errors
// of the others. A response identifies topics either by name or by id.
func eachCommitted(req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, done func(partition)) error {
	names := make(map[[16]byte]string, len(req.Topics))
	for i := range req.Topics {
		names[req.Topics[i].TopicID] = req.Topics[i].Topic
	}
	var errs []error
	for i := range resp.Topics {
		topic := resp.Topics[i].Topic
		if topic == "" {
			topic = names[resp.Topics[i].TopicID]
		}
		for _, p := range resp.Topics[i].Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				errs = append(errs, fmt.Errorf("commit %s/%d: %w", topic, p.Partition, err))
				continue
			}
			done(partition{topic, p.Partition})
		}
	}
	return errors.Join(errs...)
}

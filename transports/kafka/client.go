package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	connectTimeout = 10 * time.Second

	// requestTimeout is the time that the client adds to a request's own timeout. It also bounds the
	// requests for [checkpoints], and those that detect a recreated topic (see [landmarks]).
	requestTimeout = 10 * time.Second

	// fetchBytes limits one fetch from one broker.
	fetchBytes = 16 << 20

	// partitionBytes limits one fetch from one partition, and so how far a partition can exceed its
	// window, which is its share of [SourceConfig.WindowBytes]. A larger record is fetched alone.
	partitionBytes = 256 << 10

	// fetchWait is short, because a pending fetch delays partitions that were
	// assigned or resumed after it was sent. If the other partitions are idle, a
	// busy one stalls this long after each full window.
	fetchWait = 100 * time.Millisecond
)

// newClient creates the client of m. The user's opts override the defaults, but not the options that the
// source depends on. The client has no topics yet, so it does not join the group.
func newClient(ctx context.Context, m *member, opts []kgo.Opt) (*kgo.Client, error) {
	all := slices.Concat(defaults(), opts, []kgo.Opt{
		kgo.WithContext(context.WithoutCancel(ctx)), // the last commit comes after the end of ctx
		kgo.ConsumerGroup(m.source.config.Group),
		kgo.ConsumeTopics(),
		kgo.DisableAutoCommit(),
		// A producer's transaction ends with a control record, which has an offset. The source must see that
		// record, or the group's committed offset would stop before it.
		kgo.KeepControlRecords(),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, p map[string][]int32) { m.assigned(ctx, p) }),
		kgo.OnPartitionsRevoked(func(_ context.Context, _ *kgo.Client, p map[string][]int32) { m.revoked(p) }),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, p map[string][]int32) { m.lost(p) }),
		kgo.OnOffsetsFetched(m.offsetsFetched),
		kgo.AdjustFetchOffsetsFn(m.pinStarts),
		kgo.WithHooks(&m.logins, &m.steps, &m.throttle),
	})
	client, err := kgo.NewClient(all...)
	if err != nil {
		return nil, fmt.Errorf("build the Kafka client from its options: %w", err)
	}
	if err := checkOptions(client); err != nil {
		client.Close()
		return nil, err
	}
	return client, nil
}

func defaults() []kgo.Opt {
	return []kgo.Opt{
		kgo.ClientID("semel"),
		kgo.DialTimeout(connectTimeout),
		kgo.RequestTimeoutOverhead(requestTimeout),
		kgo.FetchMaxWait(fetchWait),
		kgo.FetchMaxBytes(fetchBytes),
		kgo.FetchMaxPartitionBytes(partitionBytes),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), // skip aborted records
		kgo.Balancers(kgo.CooperativeStickyBalancer()),
		kgo.ConsumeStartOffset(defaultStart()),
		resetToStart(),
	}
}

// resetToStart makes the client continue at the oldest record if its offset is not in the log. That never
// skips a record; see the package comment.
func resetToStart() kgo.Opt { return kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()) }

// resetMaySkip reports whether the client's kgo.ConsumeResetOffset names a place inside the log, such as a time.
// If retention deletes the committed offset, the client would skip the remaining records before that place.
func resetMaySkip(client *kgo.Client) bool {
	offset, _ := client.OptValue(kgo.ConsumeResetOffset).(kgo.Offset)

	// An offset hides its kind. AtCommitted turns the reset off, which changes nothing if it is off already.
	isOff := offset.AtCommitted().AtStart() == offset.AtStart()
	isRewind := offset.EpochOffset().Offset == kgo.RewindOffset(0).EpochOffset().Offset
	return !isOff && !isRewind && offset != kgo.NewOffset().AtStart()
}

// checkOptions rejects an invalid seed, and options that would break the source's guarantees.
func checkOptions(client *kgo.Client) error {
	errs := []error{checkSeeds(seedBrokers(client))}
	if client.OptValue(kgo.BlockRebalanceOnPoll) == true {
		errs = append(errs, errors.New("kgo.BlockRebalanceOnPoll is set: remove it, the source synchronizes polls and rebalances"))
	}
	if client.OptValue(kgo.ConsumeRegex) == true {
		errs = append(errs, errors.New("kgo.ConsumeRegex is set: remove it and list every topic in SourceConfig.Topics"))
	}
	if client.OptValue(kgo.ConsumeResetOffset) == kgo.NewOffset().AtEnd() {
		errs = append(errs, errors.New("kgo.ConsumeResetOffset is the end of the log, which would skip messages: use the start or kgo.NoResetOffset"))
	}
	return errors.Join(errs...)
}

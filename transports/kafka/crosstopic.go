package kafka

import (
	"context"
	"slices"
	"sync"

	"github.com/semel-go/semel/handler"
)

func isOneTopic(topics []string) bool {
	return !slices.ContainsFunc(topics, func(topic string) bool { return topic != topics[0] })
}

// publishApart publishes messages that have several topics. If the messages of one key go to different
// topics, each change of topic must wait for a confirmation. Each such key gets its own goroutine, so
// that it does not also wait for the unavailable topic of another key.
func (p *producer) publishApart(ctx context.Context, msgs []*handler.Message, topics []string) []error {
	errs := make([]error, len(msgs))
	var groups sync.WaitGroup
	for _, indexes := range groupByChangingKey(msgs, topics) {
		groups.Go(func() {
			for n, err := range p.publish(ctx, pick(msgs, indexes), pick(topics, indexes)) {
				errs[indexes[n]] = err
			}
		})
	}
	groups.Wait()
	return errs
}

// groupByChangingKey divides the indexes of msgs into groups. Each key whose messages go to several topics
// has a group of its own. All other messages share the group of the empty key.
func groupByChangingKey(msgs []*handler.Message, topics []string) map[string][]int {
	keys, topicOf, changes := make([]string, len(msgs)), map[string]string{}, map[string]bool{}
	for i, msg := range msgs {
		if msg != nil {
			keys[i] = string(msg.Key)
		}
		if previous, ok := topicOf[keys[i]]; ok && previous != topics[i] {
			changes[keys[i]] = true
		}
		topicOf[keys[i]] = topics[i]
	}
	groups := map[string][]int{}
	for i, key := range keys {
		if !changes[key] {
			key = ""
		}
		groups[key] = append(groups[key], i)
	}
	return groups
}

func pick[T any](all []T, indexes []int) []T {
	picked := make([]T, len(indexes))
	for n, i := range indexes {
		picked[n] = all[i]
	}
	return picked
}

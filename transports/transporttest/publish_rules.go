package transporttest

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

// publishRules returns the rules for a [handler.Publisher].
func publishRules() []rule {
	return []rule{
		{
			name:     "EveryMessageArrives",
			sentence: "Every message that the broker confirmed is delivered.",
			check:    checkEveryMessageArrives,
		},
		{
			name:     "PublishIsConcurrent",
			sentence: "Publish is safe for concurrent use.",
			check:    checkPublishIsConcurrent,
		},
		{
			name:     "PublishAnswersForEach",
			sentence: "Publish returns one result for each message, in the same order, nil only for those the broker keeps.",
			check:    checkPublishAnswersForEach,
		},
		{
			name:     "BadIDs",
			sentence: "A message with an invalid id fails permanently or arrives unchanged. Later messages still arrive.",
			check:    checkBadIDs,
		},
		{
			name:     "ReusedIDArrives",
			sentence: "Deduplication does not drop a message with the id of an earlier one and another payload.",
			needs:    "Deduplicates",
			check:    checkReusedIDArrives,
		},
		{
			name:     "OversizedIsPermanent",
			sentence: "A message that is too large for the broker fails permanently. Later messages still arrive.",
			needs:    "OversizedPayload",
			check:    checkOversizedIsPermanent,
		},
	}
}

func checkEveryMessageArrives(t *testing.T, b *bundle) {
	const n = 200
	msgs := make([]*handler.Message, n)
	for i := range msgs {
		msgs[i] = &handler.Message{ID: fmt.Sprintf("evt_%d", i), Key: fmt.Appendf(nil, "key_%d", i%10)}
	}
	b.publish(t, msgs[:n/2]...)
	m := b.join(t, SinkConfig{Settle: true})
	b.publish(t, msgs[n/2:]...)

	awaitIDs(t, b, ids(msgs), m.sink)
	m.stop(t)
}

func checkPublishIsConcurrent(t *testing.T, b *bundle) {
	const publishers, each = 8, 25
	var (
		wg   sync.WaitGroup
		mu   sync.Mutex // guards the two below
		want []string
		errs []error
	)
	for p := range publishers {
		wg.Go(func() {
			for i := range each {
				msg := &handler.Message{ID: fmt.Sprintf("evt_%d_%d", p, i), Key: fmt.Appendf(nil, "key_%d", p)}
				results := b.Publisher.Publish(t.Context(), []*handler.Message{msg})
				mu.Lock()
				want = append(want, msg.ID)
				errs = append(errs, results...)
				mu.Unlock()
			}
		})
	}
	wg.Wait()

	require.Len(t, errs, publishers*each)
	for _, err := range errs {
		require.NoError(t, err)
	}
	m := b.join(t, SinkConfig{Settle: true})
	awaitIDs(t, b, want, m.sink)
	m.stop(t)
}

func checkPublishAnswersForEach(t *testing.T, b *bundle) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	msgs := []*handler.Message{{ID: "late_1"}, {ID: "late_2"}}

	require.Empty(t, b.Publisher.Publish(t.Context(), nil), "no message, no result")
	late := b.Publisher.Publish(ended, msgs)

	require.Len(t, late, len(msgs))
	var confirmed []string
	for i, err := range late {
		if err == nil { // a confirmed message must arrive despite the cancellation
			confirmed = append(confirmed, msgs[i].ID)
			continue
		}
		require.False(t, handler.IsPermanent(err), "a cancelled context must not cause a permanent error: %v", err)
	}
	b.publish(t, &handler.Message{ID: "evt_1"})
	m := b.join(t, SinkConfig{Settle: true})
	awaitIDs(t, b, append(confirmed, "evt_1"), m.sink)
	m.stop(t)
}

func checkBadIDs(t *testing.T, b *bundle) {
	msgs := []*handler.Message{
		{Payload: []byte("no id")},
		{ID: " \t\n"},
		{ID: "nul\x00byte"},
		{ID: "\xff\xfe"},
		{ID: strings.Repeat("x", 10_000)},
	}
	results := b.Publisher.Publish(t.Context(), msgs)
	require.Len(t, results, len(msgs))
	var want []string
	for i, err := range results {
		if err == nil {
			want = append(want, msgs[i].ID)
			continue
		}
		require.True(t, handler.IsPermanent(err), "message %.20q can never be sent, but its error is not permanent: %v", msgs[i].ID, err)
		require.Less(t, len(err.Error()), 2_000, "the error shows the whole id")
	}
	b.publish(t, &handler.Message{ID: "evt_last"})

	m := b.join(t, SinkConfig{Settle: true})
	awaitIDs(t, b, append(want, "evt_last"), m.sink)
	m.stop(t)

	// Only the message without an id may arrive without one, and the transport must not have given it one.
	for _, msg := range m.sink.Arrived() {
		require.Equal(t, msg.ID == "", bytes.Equal(msg.Payload, []byte("no id")), "the transport generated an id: %.20q", msg.ID)
	}
}

// The inbox reports a reused id to an operator, which it can do only if the message arrives.
func checkReusedIDArrives(t *testing.T, b *bundle) {
	b.publish(t, &handler.Message{ID: "evt_1", Payload: []byte("one")})
	b.publish(t, &handler.Message{ID: "evt_1", Payload: []byte("two")})

	got := b.join(t, SinkConfig{}).collect(t, 2)

	require.ElementsMatch(t, []string{"one", "two"}, []string{string(got[0].Payload), string(got[1].Payload)})
}

func checkOversizedIsPermanent(t *testing.T, b *bundle) {
	payload := make([]byte, b.features.OversizedPayload)
	_, _ = rand.Read(payload) // never fails; random, so that no compression hides its size

	err := b.Publisher.Publish(t.Context(), []*handler.Message{{ID: "oversized", Payload: payload}})[0]

	require.True(t, handler.IsPermanent(err), "the message can never be sent, but its error is not permanent: %v", err)
	b.publish(t, &handler.Message{ID: "evt_1"})
	require.Equal(t, []string{"evt_1"}, ids(b.join(t, SinkConfig{}).collect(t, 1)))
}

func deliveredIDs(out []*handler.Delivery) []string {
	all := make([]string, len(out))
	for i, d := range out {
		all[i] = d.Message.ID
	}
	return all
}

// idsExcept returns the ids of msgs, without that of d.
func idsExcept(msgs []*handler.Message, d *handler.Delivery) []string {
	return slices.DeleteFunc(ids(msgs), func(id string) bool { return id == d.Message.ID })
}

func ids(msgs []*handler.Message) []string {
	all := make([]string, len(msgs))
	for i, msg := range msgs {
		all[i] = msg.ID
	}
	return all
}

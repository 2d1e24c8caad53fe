package kafka

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A poll replaces the assignment of a rewound log. If a revocation missed the replacement,
// the member would deliver records and commit offsets beside the partition's new owner.
func TestMember_RevokedDuringRewind(t *testing.T) {
	t.Parallel()

	ctx := t.Context()
	m := &member{source: &Source{}, assignments: map[partition]*assignment{}, window: amount{100, 1 << 20}, drain: time.Minute}
	m.commits, m.offsetWriter = newCommitter(m), newOffsetWriter(ctx, m)
	t.Cleanup(m.deliverLoops.Wait)
	p := partition{"payments", 0}
	old := m.assign(ctx, p)
	old.startAt(100, ownerDrained)
	handling := beginDelivery(old) // the revocation drains until it ends

	var revoking sync.WaitGroup
	polling, endPoll := m.polls.begin(ctx)
	revoke := onError(func() {
		revoking.Go(func() { m.revoked(p.set()) })
		select {
		case <-polling.Done(): // it waits for the poll
		case <-old.revoked: // it has gone ahead
		}
	})
	m.report = newReport(slog.New(revoke), "billing", &m.source.health)

	m.routeFetch(ctx, &kgo.FetchTopic{Topic: p.topic}, &kgo.FetchPartition{Records: []*kgo.Record{{Offset: 0}}})
	endPoll()
	handling.finish(func(*assignment) {})
	revoking.Wait()

	require.Zero(t, m.shares.Load(), "assignments after the revocation")
}

func beginDelivery(a *assignment) *delivery {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.inFlight++
	a.member.inFlight.Add(1)
	return &delivery{assignment: a}
}

// onError is a log handler that is called for each error. The poll logs one
// after it has noticed the rewind, and before it replaces the assignment.
type onError func()

func (onError) Enabled(_ context.Context, level slog.Level) bool { return level == slog.LevelError }
func (f onError) WithAttrs([]slog.Attr) slog.Handler             { return f }
func (f onError) WithGroup(string) slog.Handler                  { return f }

func (f onError) Handle(context.Context, slog.Record) error {
	f()
	return nil
}

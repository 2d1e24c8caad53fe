package kafka

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// This file finds out whether a member can read all that it should. The client retries most failures in
// silence, and a partition that it cannot read looks like an idle one.
//
// Reading takes seven steps: the member passes its startup checks, joins its group, finds the start of new
// partitions, loads the marks (see [checkpoints]), reaches the partition's leader, fetches, and commits.
// The rule is the same for each step: the member cannot read if the step's last try has failed, and it
// depends on that step now.

// steps holds the last results of the steps that all partitions share. It is safe for concurrent use.
type steps struct {
	admit, join, findStart, loadMarks, commit lastError
}

// OnGroupManageError implements [kgo.HookGroupManageError]. A poll returns the same error, but may do so
// after the member has joined again.
func (s *steps) OnGroupManageError(err error) { s.join.set(err) }

// lastError is the error of a step's last try, or nil.
type lastError struct{ err atomic.Pointer[error] }

func (l *lastError) set(err error) {
	if err == nil {
		l.err.Store(nil)
		return
	}
	l.err.Store(new(err))
}

func (l *lastError) get() error {
	if err := l.err.Load(); err != nil {
		return *err
	}
	return nil
}

// checkReading logs and returns the reason why the member cannot read some of its records. It returns nil
// unless the previous check has failed too, because an election or a rebalance fails a step for a moment.
// [member.watch] calls it periodically.
func (m *member) checkReading(ctx context.Context) error {
	began := time.Now()
	err := m.findUnread(ctx)
	if m.throttle.explains(err, began) {
		return nil
	}
	lasts := err != nil && m.wasUnread
	m.wasUnread = err != nil
	if !lasts {
		return nil
	}
	err = withDiagnosis(err, diagnose(ctx, m.client, m.source.config.Topics))
	if ctx.Err() != nil {
		return nil // errors during shutdown are irrelevant
	}
	m.report.problem("some records cannot be read; retrying", err,
		"check the brokers' health, and that this process can reach each address in their advertised.listeners")
	return err
}

// findUnread returns the error of the first step that keeps the member from reading, or nil.
func (m *member) findUnread(ctx context.Context) error {
	if m.source.paused.Load() {
		return nil
	}
	if err := m.steps.admit.get(); err != nil {
		return fmt.Errorf("run the startup checks: %w", err)
	}
	if err := m.steps.join.get(); err != nil {
		return fmt.Errorf("join the group: %w", err)
	}
	if err := m.steps.findStart.get(); err != nil {
		return fmt.Errorf("find the start of new partitions: %w", err)
	}
	if err := m.steps.loadMarks.get(); err != nil {
		return fmt.Errorf("load the checkpoints of new partitions: %w", err)
	}
	assignments := m.all()
	if len(assignments) == 0 {
		return m.reachCoordinator(ctx)
	}

	var fetched []partition
	unmoved := map[partition]int64{}
	needsCommit := false
	for _, a := range assignments {
		a.mu.Lock()
		needsCommit = needsCommit || a.waitsForCommit()
		if !a.fetchPaused {
			fetched = append(fetched, a.partition)
			if a.checkedAt != nil && *a.checkedAt == a.tracker.next {
				unmoved[a.partition] = a.tracker.next
			}
			a.checkedAt = new(a.tracker.next)
		}
		a.mu.Unlock()
	}
	if err := m.steps.commit.get(); err != nil && needsCommit {
		return fmt.Errorf("commit offsets: %w", err)
	}
	return checkFetches(ctx, m.client, fetched, unmoved)
}

// waitsForCommit reports whether only a commit lets the partition deliver or fetch again. The caller holds mu.
func (a *assignment) waitsForCommit() bool {
	return a.fetchPaused || len(a.queue) > 0 && a.ownerState != ownerRunning
}

// reachCoordinator tells a standby from a member that cannot join. Neither has partitions, and the client
// may try to join for minutes before it reports an error.
func (m *member) reachCoordinator(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	_, err := kadm.NewClient(m.client).FetchOffsets(ctx, m.source.config.Group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return fmt.Errorf("reach the group's coordinator: %w", err)
	}
	return nil
}

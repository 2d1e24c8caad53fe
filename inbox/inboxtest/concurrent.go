package inboxtest

import (
	"context"
	"sync"
	"time"
)

// maxHold ends the wait for a handler that is blocked outside the database.
const maxHold = 5 * time.Second

// concurrent is the scenario that finds lost updates. It delivers all lanes at once, where a lane is a group
// of messages that must keep their order. No handler commits until each of the others has returned or waits
// for a lock. All their reads without a lock thus precede the first COMMIT, which provokes the lost update.
func (s *scenario) concurrent(ctx context.Context) error {
	lanes := s.lanes()
	r := &rendezvous{lanes: len(lanes), open: make(chan struct{})}
	var running sync.WaitGroup
	for _, lane := range lanes {
		running.Go(func() {
			defer r.leave()
			if err := s.deliver(ctx, hooks{after: r.hold}, lane...); err != nil {
				s.fail(err)
			}
		})
	}
	err := poll(ctx, func() (bool, error) {
		blocked, err := s.db.blocked(ctx)
		return r.release(blocked), err
	})
	if err != nil {
		s.fail(err)
	}
	running.Wait()
	return s.verify(ctx, errLosesUpdate)
}

// rendezvous holds handlers before COMMIT.
type rendezvous struct {
	mu    sync.Mutex    // guards all fields
	lanes int           // lanes counts the lanes that still have messages to deliver.
	held  int           // held counts the handlers that wait in hold.
	since time.Time     // since is the time of the latest arrival in hold.
	open  chan struct{} // open is closed to let the held handlers commit, and then replaced.
}

// hold runs after the handler, and delays the COMMIT until release allows it. A failed handler does not wait.
func (r *rendezvous) hold(ctx context.Context, _ *attempt, err error) error {
	if err != nil {
		return err
	}
	r.mu.Lock()
	r.held, r.since = r.held+1, time.Now()
	open := r.open
	r.mu.Unlock()
	select {
	case <-open:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (r *rendezvous) leave() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lanes--
}

// release lets the held handlers commit if no further handler can arrive, or after maxHold. blocked is the
// number of sessions that wait for a lock. It reports whether all lanes have ended.
func (r *rendezvous) release(blocked int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	allArrived := r.held+blocked >= min(r.lanes, workers) // the inbox runs at most workers handlers at once
	if r.held > 0 && (allArrived || time.Since(r.since) > maxHold) {
		close(r.open)
		r.held, r.open = 0, make(chan struct{})
	}
	return r.lanes == 0
}

package replication

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// A replication stream that lags or is broken looks like an outbox without new events. So a session
// regularly probes the server: it queries the end of the log, its slot and its publication.

const (
	// probeEvery is how often a session compares its position with the server's. The session
	// lags if it has not reached the position of the previous probe.
	probeEvery = 250 * time.Millisecond

	// maxLag is how long a session may lag before it ends. Its temporary slot ends with it, and the next
	// session creates a new slot at the end of the log. So a slow or silent connection cannot make the server
	// retain WAL without limit.
	maxLag = time.Minute
)

var (
	errOtherServer = errors.New("the slot or the publication is missing in the database of the pool: " +
		"the slot was lost, the server has changed, or Engine.Conn leads elsewhere")
	errPublicationChanged = errors.New("the publication has changed")
	errLag                = errors.New("the WAL stream has lagged for a minute")
)

// probeResult is the result of a probe.
type probeResult struct {
	// flushed is the position of the end of the log.
	flushed int64

	hasSlot bool

	// standbys is the setting synchronous_standby_names.
	standbys string

	// revision changes with the publication. It is empty unless the publication is
	// correct.
	revision string

	// oldestXID is the oldest running transaction of the server, or else nextXID.
	oldestXID int64

	// nextXID is the id that the next writing transaction gets.
	nextXID int64
}

// probe asks through the pool, because the relay reads from that server.
func (s *session) probe(ctx context.Context) (now probeResult, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	row := s.pool.QueryRow(ctx, s.sql("probe"), s.slot, s.publication, s.Schema)
	err = row.Scan(&now.flushed, &now.hasSlot, &now.standbys, &now.revision, &now.oldestXID, &now.nextXID)
	if err != nil {
		return probeResult{}, fmt.Errorf("check the slot and the publication: %w", err)
	}
	return now, nil
}

// watch probes the server, and advances the position that the session may confirm. While the stream lags,
// watch suspends the feed, which is the relay's queue of commits, so that the relay polls the table. It
// returns an error if the stream may be incomplete. revision is that of the publication at the start.
func (s *session) watch(ctx context.Context, revision string) error {
	// goal is the end of the log at the previous probe. current is when the session last reached its goal.
	var goal uint64
	lagging, current := false, time.Now()
	for {
		received := s.received.Load()
		reached := received >= goal
		switch {
		case reached && lagging:
			s.Feed.Resume()
		case !reached && time.Since(current) > maxLag:
			return errLag
		case !reached:
			s.Feed.Suspend() // each call also wakes the relay
		}
		lagging = !reached
		if reached {
			current = time.Now()
		}
		now, err := s.probe(ctx)
		switch {
		case err != nil:
			return err
		case !now.hasSlot:
			return errOtherServer
		case now.revision != revision:
			return errPublicationChanged
		case strings.Contains(now.standbys, "*"): // the server would count this session as a synchronous standby
			return errAnyStandby
		default:
			goal = uint64(now.flushed)
			s.confirmable.advance(received, now)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(probeEvery):
		}
	}
}

package backlogs

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/tables/stored"
)

type statusError int

func (e statusError) Error() string       { return fmt.Sprint("status ", int(e)) }
func (e statusError) HTTPStatusCode() int { return int(e) }

func newTestTracker(cfg Config) *Tracker {
	cfg.Workers, cfg.WorkAhead, cfg.OnJoin = 4, 16, func(*breaker.Breaker) {}
	if cfg.Ordered == nil {
		cfg.Ordered = func() bool { return false }
	}
	return NewTracker(cfg)
}

func isOrdered() bool { return true }

// delivery returns a member for a source's message of the key "k".
func delivery(b *Tracker) *Member {
	m := &Member{Tracker: b, Message: &handler.Message{Key: []byte("k")}, FromSource: true}
	m.Arrive(NewBackpressure(16), false, func() int { return 0 })
	return m
}

func rowIn(backlog string) *stored.Row {
	return &stored.Row{Backlog: pgtype.Text{String: backlog, Valid: true}, Key: stored.KeyHash([]byte("k")), TakenAt: time.Now()}
}

// A process takes a row that another process has held. Its failure confirms that outage, unless it may
// concern only this message.
func TestMember_OutageSeenElsewhere(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name    string
		failure error
		adjust  func(*Member, *breaker.Breaker)
		want    bool
	}{
		{name: "NoAnswer", failure: errors.New("reset"), want: true},
		{name: "ExpiredKey", failure: statusError(401), want: true},
		{name: "Forbidden", failure: statusError(403)},
		{name: "InternalErrorAmongOthers", failure: statusError(500), want: true},
		{name: "InternalErrorOfTheOnlyRow", failure: statusError(500), adjust: func(m *Member, _ *breaker.Breaker) {
			m.Tracker.scheduler.byName["bank"].hasOneRunnable = true
		}},
		{name: "RateLimited", failure: statusError(503), adjust: func(m *Member, _ *breaker.Breaker) { m.Row.RefusedFor = time.Second }},
		{name: "OtherBacklog", failure: statusError(503), adjust: func(m *Member, _ *breaker.Breaker) { m.Row.Backlog.String = "mail" }},
		{name: "Delivery", failure: statusError(503), adjust: func(m *Member, _ *breaker.Breaker) { m.Row = nil }},
		{name: "HeldHere", failure: statusError(503), adjust: func(m *Member, bank *breaker.Breaker) {
			delivery(m.Tracker).NoteOutcome(handler.Stored, &stored.Place{Backlog: "bank", Breaker: bank})
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			bank, m := breaker.New("bank", breaker.Config{}), delivery(newTestTracker(Config{}))
			m.Tracker.scheduler.Add("bank")
			m.Row = rowIn("bank")
			m.Row.InBacklogFor = time.Hour
			if tt.adjust != nil {
				tt.adjust(m, bank)
			}

			require.Equal(t, tt.want, !m.OutageSeenElsewhere(bank, tt.failure).IsZero())
		})
	}
}

// One message of a key waits in the backlog of a bank. The rules for the next message depend on where it
// comes from.
func TestMember_BesideABacklog(t *testing.T) {
	t.Parallel()

	bank := breaker.New("bank", breaker.Config{})
	type rules struct{ canWait, leavesTrial, forbidsBatch bool }
	tests := []struct {
		name   string
		cfg    Config
		adjust func(*Member)
		want   rules
	}{
		{name: "Delivery", want: rules{canWait: true, leavesTrial: true, forbidsBatch: true}},
		{name: "OtherKey", adjust: func(m *Member) { m.Message.Key = []byte("other") }, want: rules{canWait: true, leavesTrial: true}},
		{name: "Process", adjust: func(m *Member) { m.FromSource = false }},
		{name: "OrderedProcess", cfg: Config{Ordered: isOrdered}, adjust: func(m *Member) { m.FromSource = false }, want: rules{forbidsBatch: true}},
		{name: "HeldInMemory", cfg: Config{HeldInMemory: true}, want: rules{forbidsBatch: true}},
		{name: "Gate", cfg: Config{Gates: []*breaker.Breaker{bank}}, want: rules{leavesTrial: true, forbidsBatch: true}},
		{name: "Retry", adjust: func(m *Member) { m.Row = &stored.Row{} }, want: rules{canWait: true, leavesTrial: true, forbidsBatch: true}},
		{name: "OrderedRetry", cfg: Config{Ordered: isOrdered}, adjust: func(m *Member) { m.Row = &stored.Row{} }, want: rules{canWait: true, leavesTrial: true}},
		{name: "FromItsBacklog", adjust: func(m *Member) { m.Row = rowIn("bank"); m.Row.FromBacklog = true }, want: rules{canWait: true, forbidsBatch: true}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			tracker := newTestTracker(tt.cfg)
			delivery(tracker).NoteOutcome(handler.Stored, &stored.Place{Backlog: "bank", Breaker: bank})
			m := delivery(tracker)
			if tt.adjust != nil {
				tt.adjust(m)
			}

			require.Equal(t, tt.want, rules{m.CanWait(bank), m.IsTrialReserved(bank), m.ForbidsBatch()})
		})
	}
}

// A delivery meets an earlier message of its key in a backlog. It waits in memory only while that backlog moves.
func TestMember_WaitsInMemory(t *testing.T) {
	t.Parallel()

	advance := func(m *Member) {
		for seq := range int64(2) {
			read(m.Tracker.keys, firstRows{m.keyHash(): seq + 1})
		}
	}
	tests := []struct {
		name    string
		retryIn time.Duration
		adjust  func(*Member)
		want    bool
	}{
		{name: "BacklogStandsStill", adjust: func(*Member) {}},
		{name: "BacklogAdvances", adjust: advance, want: true},
		{name: "BacklogIsHeldAgain", retryIn: time.Hour, adjust: advance},
		{name: "PollerHoldsARow", adjust: func(m *Member) { m.Tracker.NewFetcher().Hold(rowIn("bank")) }, want: true},
		{name: "BrokerMayDropIt", adjust: func(m *Member) { advance(m); m.nearLimit = true }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				tracker, bank := newTestTracker(Config{}), breaker.New("bank", breaker.Config{})
				delivery(tracker).NoteOutcome(handler.Stored, &stored.Place{Backlog: "bank", Breaker: bank, RetryIn: tt.retryIn})
				m := delivery(tracker)
				tt.adjust(m)

				require.Equal(t, tt.want, m.WaitsInMemory(result.Result{Kind: result.BehindBacklog, Backlog: "bank"}))
			})
		})
	}
}

// An ordered key waits behind a retry, in no breaker's backlog. Its deliveries wait in memory only while its own
// rows leave: not while those of another key do, and not behind a dead letter, whose key the reads omit.
func TestMember_WaitsInMemoryBehindARetry(t *testing.T) {
	t.Parallel()

	own, other := stored.KeyHash([]byte("k")).Int64, stored.KeyHash([]byte("other")).Int64
	tests := []struct {
		name  string
		reads []firstRows
		want  bool
	}{
		{name: "RetryWaits", reads: []firstRows{{own: 1, other: 2}, {own: 1, other: 2}}},
		{name: "RowsLeave", reads: []firstRows{{own: 1, other: 2}, {own: 3, other: 2}}, want: true},
		{name: "OtherKeyAdvances", reads: []firstRows{{own: 1, other: 2}, {own: 1, other: 4}}},
		{name: "DeadLetter", reads: []firstRows{{own: 1, other: 2}, {other: 2}}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				tracker, behind := newTestTracker(Config{Ordered: isOrdered}), result.Result{Kind: result.Behind}
				neighbour := delivery(tracker)
				neighbour.Message.Key = []byte("other")
				require.False(t, neighbour.WaitsInMemory(behind))
				require.False(t, delivery(tracker).WaitsInMemory(behind))
				for _, first := range tt.reads {
					read(tracker.keys, first)
				}

				require.Equal(t, tt.want, delivery(tracker).WaitsInMemory(behind))
			})
		})
	}
}

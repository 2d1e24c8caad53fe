package activity

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
)

var errStock = errors.New("no stock")

func TestRecorder_AddsUpProcesses(t *testing.T) {
	t.Parallel()

	b := setup(t)
	for range 2 {
		r := b.recorder(time.Hour)
		for _, outcome := range []handler.Outcome{handler.Processed, handler.Superseded, handler.Skipped, handler.Duplicate, handler.Duplicate, handler.Stored, handler.Dead} {
			r.Settled(t.Context(), subject("evt_1"), outcome)
		}
		r.Died(t.Context(), subject("evt_1"), errStock, false)
		for range 4 {
			r.Failed(t.Context(), subject("evt_1"), errStock)
		}
		require.NoError(t, r.Flush(t.Context()))
		require.NoError(t, r.Flush(t.Context()))
	}

	require.Equal(t, "(6,4,2,8,0)", b.text(t, totals))
	require.Equal(t, "(8,failed)", b.text(t, `SELECT (count(*), string_agg(DISTINCT outcome, '')) FROM activity_messages`))
	require.Equal(t, "2", b.text(t, `SELECT count(*) FROM activity_processes WHERE on_demand`))
}

// A program that only calls Process has no shutdown. Its recorder must write, and then rest.
func TestRecorder_WritesWithoutARun(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	r := b.recorder(time.Millisecond)
	for handled := 1; handled <= 2; handled++ {
		r.Settled(t.Context(), subject("evt_1"), handler.Processed)

		require.Eventually(t, isIdle(r), deadline, time.Millisecond)
		require.Equal(t, fmt.Sprintf("(%d,0,0,0,0)", handled), b.text(t, totals))
	}
}

func TestRecorder_Attend(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	r := b.recorder(time.Hour)
	const state = `SELECT (stopped_at IS NOT NULL, on_demand) FROM activity_processes`

	leaveFirst, leaveSecond := r.Attend(nil), r.Attend(nil)
	b.await(t, "(f,f)", state)
	r.Settled(t.Context(), subject("evt_1"), handler.Processed)
	r.Pause(Gate, "payments", errStock)
	leaveFirst()
	require.Equal(t, "(f,f)", b.text(t, state))
	leaveSecond()

	require.Equal(t, "(t,f)", b.text(t, state))
	require.Equal(t, "(1,0,0,0,0)", b.text(t, totals))
	require.Equal(t, `(gate,payments,"no stock",t)`, b.text(t, `SELECT (cause, dependency, error, ended_at >= began_at) FROM activity_pauses`))
	require.True(t, isIdle(r)())
}

func TestRecorder_IdleRunKeepsWriting(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	defer b.recorder(time.Millisecond).Attend(nil)()

	b.await(t, "true", `SELECT writes >= 3 FROM activity_processes`)
}

func TestRecorder_Off(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.cfg.Off = true
	r := b.recorder(time.Hour)

	leave := r.Attend(nil)
	r.Failed(t.Context(), subject("evt_1"), errStock)
	r.Pause(Dependency, "mail", errStock)
	r.Pause(Stalled, "", errStock)
	r.Pause(Gate, "payments", errStock)
	r.Pause(Gate, "stock", errStock)
	require.True(t, isIdle(r)())
	require.Equal(t, []string{"dependency", "stalled"}, r.PausedBy())
	require.NoError(t, r.Flush(t.Context()))
	leave()

	require.Equal(t, "0", b.text(t, `SELECT count(*) FROM activity_processes`))
}

func TestRecorder_BoundsItsBuffer(t *testing.T) {
	t.Parallel()

	b := setup(t)
	r, long := b.recorder(time.Hour), errors.New(strings.Repeat("x", 5*maxErrorBytes))
	const failures = 2000

	for range failures {
		r.Failed(t.Context(), subject("evt_1"), long)
	}
	for range 2 * maxPauses {
		r.Pause(Database, "", errStock)()
	}
	require.NoError(t, r.Flush(t.Context()))

	require.Equal(t, "(t,t)", b.text(t, `SELECT (sum(length(error)) BETWEEN $1 / 2 AND $1, count(*) + (SELECT sum(unrecorded) FROM activity_figures) = $2) FROM activity_messages`,
		maxFailureBytes, failures))
	require.Equal(t, fmt.Sprint(failures), b.text(t, `SELECT sum(failed) FROM activity_figures`))
	require.Equal(t, fmt.Sprint(maxPauses), b.text(t, `SELECT count(*) FROM activity_pauses`))

	var minutes batch
	for i := range maxMinutes + 5 {
		minutes.countsAt(time.Unix(60*int64(i), 0))
	}
	require.Len(t, minutes.Counts, maxMinutes)
}

func TestRecorder_WritesManyOutcomesEarly(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.cfg.Outcomes = true
	r := b.recorder(time.Hour)

	for range writeEarlyBytes / 1000 {
		r.Settled(t.Context(), subject(strings.Repeat("x", 1000)), handler.Processed)
	}

	b.await(t, "true", `SELECT count(*) > 0 FROM activity_messages`)
	r.Attend(nil)()
}

type panicError struct{}

func (panicError) Error() string { panic("broken") }

func TestRecorder_StoresAnyText(t *testing.T) {
	t.Parallel()

	b := setup(t)
	r, bad := b.recorder(time.Hour), "a\x00\xff'\"\\u0000"
	s := Subject{Message: &handler.Message{ID: bad, Type: bad, CorrelationID: strings.Repeat("𝄞", 5000), Key: bytes.Repeat([]byte(bad), 5000)}}

	r.Failed(t.Context(), s, errors.New(bad))
	r.Failed(t.Context(), s, panicError{})
	r.Pause(Gate, bad, errors.New(bad))()
	require.NoError(t, r.Flush(t.Context()))

	require.Equal(t, "a\uFFFD\uFFFD'\"\\u0000", b.text(t, `SELECT error FROM activity_messages ORDER BY id LIMIT 1`))
	require.Equal(t, "2", b.text(t, `SELECT count(*) FROM activity_messages WHERE key = $1`, s.Message.Key[:maxNameBytes]))
}

// The timer must not log after the program has finished with a recorder, nor retry forever.
func TestRecorder_ReportsFailuresOnceWithTheNextMessage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var log bytes.Buffer
	b.cfg.Schema, b.cfg.Logger = "missing", slog.New(slog.NewTextHandler(&log, nil))
	r := b.recorder(time.Millisecond)

	for _, warnings := range []int{0, 1, 1} {
		r.Settled(t.Context(), subject("evt_1"), handler.Processed)
		require.Eventually(t, isIdle(r), deadline, time.Millisecond)
		require.Equal(t, warnings, strings.Count(log.String(), "could not write activity data"))
	}
}

func TestRecorder_BrokerPauses(t *testing.T) {
	t.Parallel()

	b := setup(t)
	r := b.recorder(time.Hour)
	for _, kind := range []string{"order", "order", "stock", "moved"} {
		r.BrokerFailed(kind, errStock)
	}
	r.BrokerConfirmed("stock")
	r.pauses.ofBroker("moved").failedAt = time.Now().Add(-2 * brokerPauseExpiry)

	require.NoError(t, r.Flush(t.Context()))

	require.Equal(t, "(order,t) (stock,f) (moved,f)", b.text(t, `SELECT string_agg((dependency, ended_at IS NULL)::text, ' ' ORDER BY number) FROM activity_pauses`))
}

// A dependency and a broker failed in one way, and later in another. Their pauses kept the first
// error, so operators looked for a fault that had ended.
func TestRecorder_PauseHasLatestError(t *testing.T) {
	t.Parallel()

	b := setup(t)
	r := b.recorder(time.Hour)
	latest := errors.New("503")
	r.PauseWithLatest(Dependency, "bank", func() error { return latest })
	r.BrokerFailed("order", errors.New("no route"))
	require.NoError(t, r.Flush(t.Context()))

	latest = errors.New("500")
	r.BrokerFailed("order", errors.New("no topic"))
	require.NoError(t, r.Flush(t.Context()))

	require.Equal(t, "500, no topic", b.text(t, `SELECT string_agg(error, ', ' ORDER BY number) FROM activity_pauses`))
}

// An erasure blanks an error that names a person, while the pause continues. The process still holds
// that text, and must not write it back.
func TestRecorder_ErasedErrorStaysErased(t *testing.T) {
	t.Parallel()

	b := setup(t)
	r := b.recorder(time.Hour)
	r.Pause(Dependency, "bank", errors.New("no card for ann"))
	require.NoError(t, r.Flush(t.Context()))
	b.exec(t, `UPDATE activity_pauses SET error = ''`)

	require.NoError(t, r.Flush(t.Context()))

	require.Empty(t, b.text(t, `SELECT error FROM activity_pauses`))
}

type fixedBacklog struct {
	handler.Source
	counts map[string]int64
	err    error
}

func (f fixedBacklog) Backlog(context.Context) (map[string]int64, error) { return f.counts, f.err }

// The recorder stopped at the first source that could not count, and so ended the outage of another.
func TestRecorder_FailedCountHidesNoOutage(t *testing.T) {
	t.Parallel()

	b := setup(t)
	r := b.recorder(time.Hour)
	defer r.Attend(fixedBacklog{err: handler.BrokerDown(errors.New("no connection"))})()
	for range 7 {
		defer r.Attend(fixedBacklog{err: errors.New("access refused")})()
	}
	for range 5 { // the order of the sources is random
		require.NoError(t, r.Flush(t.Context()))
		require.Equal(t, "(1,0)", b.text(t, `SELECT (count(*), count(ended_at)) FROM activity_pauses`))
	}
}

func TestRecorder_CountsASharedQueueOnce(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	for _, backlog := range []map[string]int64{{"queue": 100, "topic/0": 20}, {"queue": 100, "topic/1": 3}} {
		r := b.recorder(time.Hour)
		defer r.Attend(fixedBacklog{counts: backlog})()
		require.NoError(t, r.Flush(t.Context()))
	}

	require.Equal(t, "123", b.text(t, `SELECT max(in_broker) FROM activity_figures`))
}

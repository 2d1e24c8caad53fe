package consumerpause_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

type testBundle struct {
	*pgtest.DB
	store consumerpause.Store
}

func setup(t *testing.T) *testBundle {
	t.Helper()
	db := pgtest.New(t)
	for _, name := range []string{"billing", "shipping"} {
		require.NoError(t, dedup.NewStore(db.Schema).Register(t.Context(), db.Pool, name))
	}
	return &testBundle{DB: db, store: consumerpause.NewStore(db.Schema)}
}

// decisions returns action, consumer, operator and detail of each decision, newest first.
func (b *testBundle) decisions(t *testing.T) (lines []string) {
	t.Helper()
	decisions, err := audit.NewStore(b.Schema).List(t.Context(), b.Pool, audit.Filter{})
	require.NoError(t, err)
	for _, d := range decisions {
		lines = append(lines, strings.Join([]string{string(d.Action), d.Consumer, d.By, d.Detail}, "|"))
	}
	return lines
}

func TestStore_PauseAndResume(t *testing.T) {
	t.Parallel()

	b := setup(t)
	paused, changed, err := b.store.Pause(t.Context(), b.Pool, "shipping", "ann", "bad deploy")
	require.NoError(t, err)
	require.True(t, changed)
	require.True(t, paused.Paused())
	require.Equal(t, consumerpause.State{Consumer: "shipping", Since: paused.Since, By: "ann", Reason: "bad deploy"}, paused)

	again, changed, err := b.store.Pause(t.Context(), b.Pool, "shipping", "ben", "me too")
	require.NoError(t, err)
	require.False(t, changed)
	require.Equal(t, paused, again)
	all, err := b.store.List(t.Context(), b.Pool)
	require.NoError(t, err)
	require.Equal(t, []consumerpause.State{{Consumer: "billing"}, paused}, all)

	for _, wantChanged := range []bool{true, false} {
		resumed, changed, err := b.store.Resume(t.Context(), b.Pool, "shipping", "ben")
		require.NoError(t, err)
		require.Equal(t, wantChanged, changed)
		require.NotZero(t, resumed.ResumedAt)
		require.Equal(t, consumerpause.State{Consumer: "shipping", ResumedAt: resumed.ResumedAt}, resumed)
	}
	require.Equal(t, []string{"resume|shipping|ben|", "pause|shipping|ann|bad deploy"}, b.decisions(t))
}

// A consumer started for the first time between the update of a pause and its read.
// Pause then reported that the consumer was paused already, and the consumer kept running.
func TestStore_PauseDuringTheFirstStart(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var name string
	var untilStart int
	config, err := pgx.ParseConfig(b.URL)
	require.NoError(t, err)
	config.Tracer = pgtest.Tracer{AfterQuery: func(pgtest.Statement) {
		untilStart--
		if untilStart == 0 {
			require.NoError(t, dedup.NewStore(b.Schema).Register(t.Context(), b.Pool, name))
		}
	}}
	conn, err := pgx.ConnectConfig(t.Context(), config)
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Close(t.Context())) }()

	var outcomes []string
	for statement := range 3 {
		name, untilStart = fmt.Sprint("new-", statement), statement+1

		state, _, err := b.store.Pause(t.Context(), conn, name, "ann", "")

		outcomes = append(outcomes, fmt.Sprintf("paused=%t unknown=%t", state.Paused(), errors.Is(err, consumerpause.ErrNoConsumer)))
	}
	require.Equal(t, []string{"paused=true unknown=false", "paused=false unknown=true", "paused=false unknown=true"}, outcomes)
}

// An operator decides between a process's read of the restored row and its write.
func TestStore_WriteBackYieldsToADecision(t *testing.T) {
	t.Parallel()

	b := setup(t)
	lost := consumerpause.State{Since: time.Now(), By: "ann"}
	_, _, err := b.store.Resume(t.Context(), b.Pool, "shipping", "ben")
	require.NoError(t, err)
	_, _, err = b.store.Pause(t.Context(), b.Pool, "billing", "ben", "")
	require.NoError(t, err)

	for _, consumer := range []string{"shipping", "billing"} {
		lost.Consumer = consumer
		written, err := b.store.WriteBack(t.Context(), b.Pool, lost)
		require.NoError(t, err)
		require.False(t, written, consumer)
	}
}

func TestStore_ConcurrentPausesMakeOneDecision(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var changes atomic.Int64
	var operators errgroup.Group
	for range 4 {
		operators.Go(func() error {
			_, changed, err := b.store.Pause(t.Context(), b.Pool, "shipping", "ann", "")
			if changed {
				changes.Add(1)
			}
			return err
		})
	}
	require.NoError(t, operators.Wait())
	require.EqualValues(t, 1, changes.Load())
	require.Len(t, b.decisions(t), 1)
}

func TestStore_RefusedPauseChangesNothing(t *testing.T) {
	t.Parallel()

	b := setup(t)
	_, err := b.Pool.Exec(t.Context(), `ALTER TABLE decisions ADD CONSTRAINT unwritable CHECK (detail <> 'unwritable')`)
	require.NoError(t, err)
	for _, tt := range []struct{ consumer, by, reason, want string }{
		{consumer: "shipment", want: `pause consumer "shipment": no such consumer`},
		{consumer: "", want: "it is empty"},
		{consumer: "shipping", by: "a\nb", want: "control characters"},
		{consumer: "shipping", reason: "\x00", want: "the reason must be text"},
		{consumer: "shipping", reason: strings.Repeat("ü", consumerpause.MaxReason+1), want: "at most 1000 characters"},
		{consumer: "shipping", reason: "unwritable", want: "record a decision"},
	} {
		_, changed, err := b.store.Pause(t.Context(), b.Pool, tt.consumer, tt.by, tt.reason)
		require.ErrorContains(t, err, tt.want)
		require.False(t, changed)
	}
	state, err := b.store.Load(t.Context(), b.Pool, "shipping")
	require.NoError(t, err)
	require.False(t, state.Paused())
	require.Empty(t, b.decisions(t))
}

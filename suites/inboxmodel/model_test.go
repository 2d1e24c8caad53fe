package inboxmodel_test

import (
	"cmp"
	"flag"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit/services"
)

var historiesFlag = flag.Int("histories", 0, "the number of histories that TestModel plays for each ordering (default 1, or 6 among the long tests)")

// TestModel runs random sequences of deliveries, failures, crashes, decisions
// and purges. The database must match the model after each step, and messages
// must finally take effect once. Both batch sizes get the same seed and the same
// model, which knows no batches.
//
// A failure prints its steps and a seed. Use -rapid.seed to reproduce it.
func TestModel(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, value := range map[string]string{
		"rapid.checks":     strconv.Itoa(cmp.Or(*historiesFlag, services.Size(1, 6))),
		"rapid.seed":       strconv.FormatInt(time.Now().UnixNano(), 10),
		"rapid.nofailfile": "true",
	} {
		if f := flag.Lookup(name); f.Value.String() == f.DefValue { // not set on the command line
			require.NoError(t, flag.Set(name, value))
		}
	}
	services.EachBatchSize(t, checkModel)
}

func checkModel(t *testing.T, maxBatch int) {
	t.Parallel()

	for _, ordering := range []inbox.Ordering{inbox.BestEffort, inbox.Strict, inbox.ViaInbox} {
		t.Run(ordering.String(), func(t *testing.T) {
			t.Parallel()

			w := newSystem(t, ordering, maxBatch)
			rapid.Check(t, func(t *rapid.T) {
				w.reset(t)
				sc := &scenario{system: w, model: &model{ordering: ordering}, forgotten: make(map[*modelled]bool)}
				sc.process, sc.other = w.start(t), w.start(t)
				defer func() {
					sc.process.stop(t)
					sc.other.stop(t)
				}()
				sc.DeliverMany(t)
				if ordering != inbox.ViaInbox { // a worker's batches depend on timing
					require.Equal(t, maxBatch > 1, sc.process.Stats().Batches > 0)
				}
				t.Repeat(rapid.StateMachineActions(sc))
				sc.finish(t)
			})
		})
	}
}

// scenario runs one sequence of actions on the real system and on the model.
// Its exported methods are the actions.
type scenario struct {
	system    *system
	model     *model
	process   *process
	other     *process           // never dies
	forgotten map[*modelled]bool // messages whose record was purged at least once
	last      *modelled          // subject of the latest action
}

// Check compares the system with the model after each step.
func (sc *scenario) Check(t *rapid.T) {
	require.Equal(t, sc.model.snapshot().String(), sc.system.snapshot(t, sc.model).String(), "PROMISE BROKEN")
}

// drawNew draws a new message.
func (sc *scenario) drawNew(t *rapid.T) *modelled {
	return sc.drawWithKey(t, rapid.SampledFrom([]string{"a", "b", ""}).Draw(t, "key"))
}

func (sc *scenario) drawWithKey(t *rapid.T, key string) *modelled {
	return sc.named(t, fmt.Sprintf("%s%d", cmp.Or(key, "m"), len(sc.model.messages)), key)
}

func (sc *scenario) named(t *rapid.T, name, key string) *modelled {
	m := &modelled{name: name, key: key}
	m.behaviour = rapid.SampledFrom([]behaviour{{}, {failures: 1}, {failures: 3}, {persistent: permanent}, {persistent: retryable}}).Draw(t, "behaviour")
	way := rapid.SampledFrom([]string{withError, withPanic, ignoredError, connectionCut}).Draw(t, "fails with")
	sc.system.behaviours[name] = &systemBehaviour{behaviour: m.behaviour, way: way}
	sc.model.messages = append(sc.model.messages, m)
	sc.last = m
	return m
}

// drawKnown draws a message that satisfies of, or skips the step.
func (sc *scenario) drawKnown(t *rapid.T, of func(*modelled) bool) *modelled {
	var found []string
	for _, m := range sc.model.messages {
		if of(m) {
			found = append(found, m.name)
		}
	}
	if len(found) == 0 {
		t.Skip("no matching message: another action is drawn")
	}
	if sc.last == nil || !of(sc.last) || !rapid.Bool().Draw(t, "the same") { // concentrates actions on few messages
		sc.last = sc.model.message(rapid.SampledFrom(found).Draw(t, "message"))
	}
	return sc.last
}

// drawAny draws a new or known message.
func (sc *scenario) drawAny(t *rapid.T, of func(*modelled) bool) *modelled {
	if rapid.Bool().Draw(t, "again") {
		return sc.drawKnown(t, of)
	}
	return sc.drawNew(t)
}

func (m *modelled) isFirst() bool   { return m.original == nil }
func (m *modelled) hasLetter() bool { return m.letter != "" }

// Fix makes a failing message succeed, immediately or after a few more
// attempts.
func (sc *scenario) Fix(t *rapid.T) {
	m := sc.drawKnown(t, func(m *modelled) bool { return m.behaviour != behaviour{} })
	sc.fix(m, behaviour{failures: rapid.IntRange(0, modelQuick).Draw(t, "fails")})
}

func (sc *scenario) fix(m *modelled, to behaviour) {
	m.behaviour, sc.system.behaviours[m.name].behaviour = to, to
}

// finish fixes all failures, delivers unrecorded messages and replays open dead
// letters. Every message that was not discarded must then have taken effect.
func (sc *scenario) finish(t *rapid.T) {
	for _, m := range sc.model.messages {
		sc.fix(m, behaviour{})
	}
	for _, m := range sc.model.messages {
		if m.isFirst() && m.outcome == 0 {
			sc.deliver(t, m, false, 0)
		}
	}
	sc.Work(t)
	sc.Check(t)
	for _, m := range sc.model.messages {
		if m.letter == dlq.Open {
			sc.model.replay(m)
			require.NoError(t, inboxstore.New(sc.system.Schema).Replay(t.Context(), sc.system.Pool, sc.system.letter(t, m), "ann"))
		}
	}
	sc.Work(t)
	sc.Check(t)
	require.Empty(t, sc.model.rows)
	for _, m := range sc.model.messages {
		want := 1
		if m.outcome == handler.Skipped {
			want = 0
		}
		require.True(t, sc.forgotten[m] || sc.system.effects[m.name] == want, "%s took effect %d times", m.name, sc.system.effects[m.name])
	}
}

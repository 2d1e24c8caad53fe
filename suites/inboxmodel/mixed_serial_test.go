package inboxmodel_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// serialEvery selects the seeds whose processes begin with Serial.
const serialEvery = 11

// notWithSerial holds the settings that New refuses beside Serial.
var notWithSerial = features{strict, viaInbox, batches, manyWorkers}

// A message fails beyond its quick attempts, and the process restarts. No other key may pass it.
func TestMixed_Serial(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	d := &drawer{}
	first := d.plainMessage("a")
	first.Failures = mixedAttempts - 1
	v := newTheatre(t, 1).play(history{features{serial}, []step{
		{Do: send, Messages: []sent{first, d.plainMessage("b"), d.plainMessage("")}},
		{Do: restart, After: 2},
		{Do: send, Messages: []sent{d.plainMessage("c")}},
	}})

	require.Zero(t, v, "PROMISE BROKEN")
}

// A mismatch becomes a letter while earlier messages of its key are still stored. Its replay has its
// own lane, and passes them. The checker took that for a broken order.
func TestMixed_SerialReplayPassesStored(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	d := &drawer{}
	handled, slow, waits, reuses := d.plainMessage("a"), d.plainMessage("b"), d.plainMessage("c"), d.plainMessage("c")
	slow.Takes, reuses.ID = 200*time.Millisecond, handled.ID

	v := newTheatre(t, 1).play(history{features{serial, byStoreTx}, []step{
		{Do: send, Messages: []sent{handled}},
		{Do: settle},
		{Do: pause},
		{Do: send, Messages: []sent{slow, waits, reuses}},
		{Do: replay, After: 100, All: true},
	}})

	require.Zero(t, v, "PROMISE BROKEN")
}

// withSerial makes the processes of some seeds serial. A deploy may end that, and begin it again.
func withSerial(seed uint64, h history) history {
	if seed%serialEvery != 0 {
		return h
	}
	d := &drawer{Rand: rand.New(rand.NewPCG(seed, 3))}
	h.Settings = asSerial(h.Settings)
	for i, s := range h.Steps {
		if s.Do == reconfigure && d.chance(0.7) {
			h.Steps[i].Settings = asSerial(s.Settings)
		}
	}
	return h
}

func asSerial(settings features) features {
	return append(slices.DeleteFunc(slices.Clone(settings), notWithSerial.has), serial)
}

// overtookSerially reports whether second took effect before first, although one serial process had
// received them in their order. Their keys and their failed attempts do not matter.
func (c *checker) overtookSerially(first, second *fate) bool {
	tookEffect := c.effects[first.Name][0].Moment
	if c.effects[second.Name][0].Moment >= tookEffect || c.settings.has(twoProcesses) || c.settings.has(autoRecover) {
		return false
	}
	mayBeStored := slices.ContainsFunc(c.fates, func(m *fate) bool {
		return slices.ContainsFunc(m.handovers, func(h handover) bool { return h.at <= tookEffect && (h.nearLimit || h.stores()) })
	})
	lostItsPlace := len(first.reasons) > 0 || first.displaced || c.looksLikeRedelivery(first)
	return !mayBeStored && !lostItsPlace && c.allLives(period{to: tookEffect}, func(l *life) bool { return l.settings.has(serial) })
}

// mayBeSerialReplay reports whether m may have taken effect by a replay in a serial process. A replay
// has its own lane there, so it can pass stored messages.
func (c *checker) mayBeSerialReplay(m *fate) bool {
	tookEffect := c.effects[m.Name][0].Moment
	return len(m.reasons) > 0 && !c.allLives(period{tookEffect, tookEffect}, func(l *life) bool { return !l.settings.has(serial) })
}

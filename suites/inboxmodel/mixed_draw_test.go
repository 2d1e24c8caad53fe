package inboxmodel_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/semel-go/semel/inbox"
)

// The features, by the place where a history uses them.
var (
	processSettings = features{
		batches, setBased, queued, databaseSQL, ledger, prepared, gate, shadow, letterRoute,
		naturalIDs, allActivity, neverPauses, oneWorker, smallWindows, serializable,
	}
	orderings       = features{strict, viaInbox}
	loopWays        = append(features{byProcess, byProcessBatch}, storingWays...)
	storingWays     = features{byStore, byStoreTx, byStoreAll}
	serviceSettings = features{codec, versionGuard, twoProcesses}
	messageKinds    = features{withoutID, twoIDs, reusedIDs, positions, nearLimit, failing, slow, floods, skipped, invalid}
	operatorSteps   = features{fix, replay, replayHere, replayJob, discard, discardJob, reopen, remove, edit, importIDs}
	routineSteps    = features{resend, redeliver, passDays, restart, reconfigure}
	faultSteps      = features{databaseAway, tableLocked, providerAway, crash}
)

// exclusions lists the settings that a process cannot have together. Of each pair it keeps one.
var exclusions = [][2]feature{
	{strict, viaInbox},
	{strict, serializable},
	{viaInbox, serializable},
	{setBased, databaseSQL},
	{setBased, queued},
	{queued, databaseSQL},
	{shadow, ledger},
	{shadow, prepared},
	{ledger, prepared}, // they make the same call
	{batches, ledger},  // Prepare turns batches off
}

// A seed that ends in one of these digits has a restore.
const (
	restoreDigit     = 9
	autoRecoverDigit = 0
)

var (
	// notWithRestore holds the features whose observations the checker cannot take back, and
	// the messages that are not safe to send again.
	notWithRestore = features{shadow, withoutID, twoIDs, reusedIDs, reopen, edit, importIDs, passDays}

	notWithKafka = append(features{nearLimit, neverPauses}, loopWays...)
)

var crashPoints = []inbox.EventKind{
	0, // at once
	inbox.Claimed, inbox.Handled, inbox.Committing, inbox.Committed, inbox.Settled,
	inbox.Storing, inbox.Taken, inbox.Leaving, inbox.Parking, inbox.DeadLettered,
}

// drawer draws the history of one seed.
type drawer struct {
	*rand.Rand

	// on holds the features of this seed. The others stay off for the whole history. With all
	// features on, each would be rare, and some would hide the faults of others.
	on features

	keys     []string
	messages []sent

	// named counts the messages, also the imported ones.
	named int
}

func drawHistory(seed uint64) history {
	if checkerOf(seed) != "" {
		return drawProgress(seed)
	}
	d := &drawer{Rand: rand.New(rand.NewPCG(seed, 0))}
	d.on = slices.Concat(
		d.subset(processSettings, 0.45), d.subset(serviceSettings, 0.2),
		d.subset(messageKinds, 0.6), d.subset(operatorSteps, 0.3), d.subset(routineSteps, 0.45),
		oneOf(d, []features{nil, nil, {strict}, {viaInbox}, {strict, viaInbox}}),
		oneOf(d, []features{nil, nil, nil, {oneOf(d, loopWays)}, {oneOf(d, storingWays)}, d.subset(loopWays, 0.5)}),
	)
	// BestEffort promises less after a fault. So half of the seeds have none, and more deploys instead.
	// The others favour outages and batches, which together have the most states.
	if d.chance(0.5) {
		d.on = slices.Concat(d.on, d.subset(faultSteps, 0.4), d.subset(features{databaseAway, batches}, 0.7))
	} else {
		d.on = append(d.on, restart)
	}
	hasKafka := seed%10 == autoRecoverDigit
	hasRestore := hasKafka || seed%10 == restoreDigit
	if hasRestore && d.chance(0.5) { // only a process that stores acknowledges messages during a pause
		d.on = append(d.on, oneOf(d, features{byStore, byStoreAll}))
	}
	d.on = slices.DeleteFunc(d.on, func(f feature) bool {
		return hasRestore && notWithRestore.has(f) || hasKafka && notWithKafka.has(f)
	})
	d.keys = [][]string{{"a"}, {"a", "b", ""}, {"a", "b", "c", "d", "e", ""}}[d.IntN(3)]

	h := history{Settings: append(d.settings(0.9), d.enabled(serviceSettings)...)}
	h.Steps = append(h.Steps, d.step(send))
	faults := d.enabled(faultSteps)
	kinds := []features{{send}, {send}, {send, settle}, d.enabled(operatorSteps), d.enabled(routineSteps), faults, faults}
	for range 12 + d.IntN(25) {
		if steps := oneOf(d, kinds); len(steps) > 0 {
			h.Steps = append(h.Steps, d.step(oneOf(d, steps)))
		}
	}
	if hasKafka {
		h.Settings = append(h.Settings, autoRecover)
	}
	if hasRestore {
		h.Steps = d.withRestore(h.Steps)
	} else if d.chance(0.25) {
		h.Steps = d.withPause(h.Steps)
	}
	if d.chance(0.5) {
		h.Settings = append(h.Settings, shortcut)
		h.Steps = slices.Insert(h.Steps, 1+d.IntN(len(h.Steps)), step{Do: resend, All: true, After: 40})
	}
	if d.chance(0.3) {
		h.Settings = append(h.Settings, derivedKeys)
	}
	h.Steps = withTimers(seed, h.Steps)
	return withSerial(seed, withWebhooks(seed, withLimits(seed, h)))
}

// withPause puts some steps between a pause and a resume. A history has only one pause,
// because its processes need a second to notice each change.
func (d *drawer) withPause(steps []step) []step {
	from := 1 + d.IntN(len(steps))
	to := from + d.IntN(len(steps)-from+1)
	return slices.Concat(steps[:from], []step{d.step(pause)}, steps[from:to], []step{d.step(resume)}, steps[to:])
}

// withRestore puts some steps between a backup and its restore. A pause may begin before
// the backup or after it, and may end before the restore.
func (d *drawer) withRestore(steps []step) []step {
	steps = slices.Insert(steps, d.IntN(len(steps)), d.step(rewriteRecords))
	from := 1 + d.IntN(len(steps))
	to := from + d.IntN(min(len(steps)-from, 8)+1)
	lost := slices.Concat([]step{d.step(backUp)}, steps[from:to], []step{d.step(send)})
	if d.chance(0.6) {
		lost = slices.Insert(lost, d.IntN(len(lost)+1), d.step(pause))
	}
	if d.chance(0.3) {
		lost = append(lost, d.step(oneOf(d, features{settle, resume})))
	}
	if d.chance(0.6) { // after a fault, the checker requires no report until the service has been at rest
		lost = slices.Insert(lost, 0, d.step(settle))
	}
	return slices.Concat(steps[:from], lost, []step{d.step(oneOf(d, features{restore, restoreAndDeploy}))}, steps[to:])
}

// settings draws the settings of a process from those that are on.
func (d *drawer) settings(share float64) features {
	settings := d.subset(d.enabled(slices.Concat(processSettings, orderings, loopWays)), share)
	for _, pair := range exclusions {
		if settings.has(pair[0]) && settings.has(pair[1]) {
			settings = settings.without(pair[d.IntN(2)])
		}
	}
	return settings
}

func (d *drawer) step(do feature) step {
	s := step{Do: do, After: oneOf(d, []int{0, 2, 5, 10, 20, 40})}
	switch do {
	case send:
		s.Messages = d.burst()
	case importIDs:
		s.Messages = []sent{d.plainMessage(oneOf(d, d.keys))}
	case settle, pause, resume, backUp, rewriteRecords:
	case restore, restoreAndDeploy:
		s.For = oneOf(d, []time.Duration{0, time.Second})
	case passDays:
		s.Days = oneOf(d, []int{1, 2, 7, 8, 13, 13})
	case databaseAway:
		s.Pick, s.For, s.Writes, s.Times = d.IntN(2), d.millis(20), 1+d.IntN(40), oneOf(d, []int{1, 6, 12})
	case tableLocked, providerAway:
		s.For = d.millis(200)
	case crash:
		s.Pick, s.At = d.IntN(2), oneOf(d, crashPoints)
	case restart:
		s.Pick = d.IntN(2)
	case reconfigure:
		s.Pick, s.Settings = d.IntN(2), d.settings(0.5)
	default:
		s.Pick, s.All = d.IntN(100), d.chance(0.4)
	}
	return s
}

// burst draws the messages that the producer sends at once. A flood has one key, and
// exceeds the number of messages that a worker takes ahead.
func (d *drawer) burst() []sent {
	n, keys := 1+d.IntN(6), d.keys
	if d.sometimes(floods, 0.3) {
		n = 10 + d.IntN(25)
		if d.chance(0.5) {
			keys = keys[:1]
		}
	}
	returned := 0 // a broker returns its oldest messages together, so they near the limit together
	if d.sometimes(nearLimit, 0.5) {
		returned = 1 + d.IntN(n)
	}
	messages := make([]sent, n)
	for i := range messages {
		messages[i] = d.message(oneOf(d, keys))
		messages[i].NearLimit = i < returned
		d.messages = append(d.messages, messages[i])
	}
	return messages
}

// plainMessage draws a healthy message with an id and a content of its own.
func (d *drawer) plainMessage(key string) sent {
	d.named++
	name := fmt.Sprintf("m%d", d.named)
	return sent{Name: name, ID: name, Type: "seat.booked", Key: key, Body: name}
}

func (d *drawer) message(key string) sent {
	m := d.plainMessage(key)
	if d.on.has(versionGuard) {
		m.Version = int64(1 + len(d.messages) + d.IntN(4)) // so some arrive after a newer one
	}
	m.HasPosition = d.on.has(positions)
	if d.sometimes(slow, 0.7) { // slower than storing, so that a backlog grows
		m.Takes = d.millis(50)
	}
	if d.sometimes(failing, 0.25) {
		b := oneOf(d, []behaviour{{failures: 1}, {failures: 3}, {persistent: permanent}, {persistent: retryable}})
		m.Failures, m.Persistent = b.failures, b.persistent
		m.Way = oneOf(d, []string{withError, withPanic, ignoredError, connectionCut})
	}
	if unwanted := oneOf(d, features{skipped, invalid}); d.sometimes(unwanted, 0.15) {
		m.Unwanted = unwanted
	}
	if len(d.messages) > 0 {
		d.relate(&m)
	}
	return m
}

// relate lets a message share ids or content with earlier ones. It stays a message
// of its own: no other has both its id and its content.
func (d *drawer) relate(m *sent) {
	earlier := oneOf(d, d.messages)
	switch {
	case d.sometimes(withoutID, 0.2):
		m.ID, m.Body = "", oneOf(d, []string{"same", m.Body})
		m.Type = oneOf(d, []string{"seat.booked", "seat.released"})
		return
	case d.sometimes(reusedIDs, 0.2) && earlier.ID != "":
		m.ID = earlier.ID
	case d.sometimes(twoIDs, 0.1) && earlier.AliasID != "":
		m.ID = earlier.AliasID // the owner of an id arrives after a message that names it
	}
	if d.sometimes(twoIDs, 0.25) {
		earlier = oneOf(d, d.messages)
		m.AliasID = oneOf(d, []string{earlier.ID, earlier.ID, "header-" + m.Name})
	}
	if m.AliasID == m.ID {
		m.AliasID = ""
	}
	twin := *m
	twin.Type, twin.Body = earlier.Type, earlier.Body
	isCopy := slices.ContainsFunc(d.messages, func(other sent) bool { return other.ID == twin.ID && other.sameContent(twin) })
	isLinked := m.ID != m.Name || m.AliasID != ""
	if isLinked && !isCopy && d.chance(0.5) {
		*m = twin
	}
}

// enabled returns those of fs that are on.
func (d *drawer) enabled(fs features) features {
	return slices.DeleteFunc(slices.Clone(fs), func(f feature) bool { return !d.on.has(f) })
}

func (d *drawer) subset(fs features, share float64) features {
	return slices.DeleteFunc(slices.Clone(fs), func(feature) bool { return !d.chance(share) })
}

func (d *drawer) sometimes(f feature, p float64) bool { return d.on.has(f) && d.chance(p) }
func (d *drawer) chance(p float64) bool               { return d.Float64() < p }
func (d *drawer) millis(n int) time.Duration          { return time.Duration(1+d.IntN(n)) * time.Millisecond }

func oneOf[T any](d *drawer, values []T) T { return values[d.IntN(len(values))] }

package inboxmodel_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
)

// moment orders the events of a history.
type moment int64

const (
	// importedMoment marks an effect from the time before Semel.
	importedMoment moment = 0

	never moment = math.MaxInt64
)

// period is the time between two moments.
type period struct{ from, to moment }

func (p period) overlaps(other period) bool { return p.from <= other.to && other.from <= p.to }

// life is the time and the settings of one process.
type life struct {
	period
	settings features
}

func (l *life) keepsOrder() bool { return l.settings.has(strict) || l.settings.has(viaInbox) }

// handover is one call that gives a message to the engine.
type handover struct {
	at          moment
	until       moment // the next acknowledgement of its message
	day         int
	to          *life
	way         feature // empty for Run
	nearLimit   bool
	redelivered bool
}

// stores reports whether the call only puts the message into the inbox.
func (h handover) stores() bool { return storingWays.has(h.way) }

// fate is everything that the outside has seen of one message.
type fate struct {
	sent
	handovers []handover

	// failures counts the runs of its handler, its guard or Prepare that failed.
	failures int

	// preparedAt is the start of the latest first pass that has led to a prepare function.
	preparedAt moment

	// calledWithoutID reports that a process without Config.ID has prepared its call.
	calledWithoutID bool

	// reasons holds the reasons of all letters that it has had.
	reasons []dlq.Reason

	// discardDays holds the days on which the operator discarded it.
	discardDays []int

	// discarded reports that the operator has not reopened it since.
	discarded bool
	edited    bool

	// replayedHere reports that the operator has passed its letter to Inbox.Replay.
	replayedHere bool

	// displaced reports that it was sent again after a restore, and may follow its successors.
	displaced bool

	// behaviour holds the failures that are still to come.
	behaviour behaviour
}

// overlaps reports whether the engine had both messages at one time, without having settled either.
func (m *fate) overlaps(other *fate) bool {
	return slices.ContainsFunc(m.handovers, func(mine handover) bool {
		return slices.ContainsFunc(other.handovers, func(its handover) bool {
			return period{mine.at, mine.until}.overlaps(period{its.at, its.until})
		})
	})
}

// observations holds the facts that broker, handler and operator have seen. It is safe for
// concurrent use. It never asks the engine.
type observations struct {
	// startedInPause names the first message whose handler started in a process that had to rest.
	startedInPause atomic.Pointer[string]

	clock, day atomic.Int64

	mu    sync.Mutex // guards the fields below
	fates []*fate    // in the order sent
	lives []*life

	// disturbances holds the periods from a crash or an outage of the database until the next rest.
	disturbances []period

	// discards holds the names of all messages and timers that the operator has discarded.
	// stillDiscarded lacks those that were reopened since.
	discards, stillDiscarded []string

	// altered describes a message that reached the handler in another form than it was sent.
	altered  string
	warnings []string
}

func (o *observations) now() moment       { return moment(o.clock.Add(1)) }
func (o *observations) today() int        { return int(o.day.Load()) }
func (o *observations) passDays(days int) { o.day.Add(int64(days)) }

// update calls f with the fate of a message. It does nothing for a letter whose name was redacted.
func (o *observations) update(name string, f func(*fate)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if i := slices.IndexFunc(o.fates, func(m *fate) bool { return m.Name == name }); i >= 0 {
		f(o.fates[i])
	}
}

func (o *observations) announce(m sent) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.fates = append(o.fates, &fate{sent: m, behaviour: behaviour{failures: m.Failures, persistent: m.Persistent}})
}

func (o *observations) handOver(d *handler.Delivery, to *life, way feature) {
	h := handover{
		at: o.now(), until: never, day: o.today(), to: to, way: way,
		nearLimit: d.NearLimit && way == "", redelivered: d.Message.Origin.Redelivered,
	}
	o.update(nameOf(d.Message), func(m *fate) { m.handovers = append(m.handovers, h) })
}

func (o *observations) acknowledge(name string) {
	o.update(name, func(m *fate) {
		now := moment(o.clock.Load())
		for i, h := range m.handovers {
			m.handovers[i].until = min(h.until, now)
		}
	})
}

// attempt checks the message that a handler has received, and returns how the handler must end.
func (o *observations) attempt(msg *handler.Message) (original sent, mode failureMode) {
	o.update(nameOf(msg), func(m *fate) {
		original, mode = m.sent, m.behaviour.persistent
		if m.behaviour.failures > 0 {
			m.behaviour.failures--
			mode = retryable
		}
		if mode != "" {
			m.failures++
		}
		body := string(msg.Payload)
		isOwnBody := body == m.Body || m.edited && body == editedBody
		if !isOwnBody || msg.Type != m.Type || string(msg.Key) != m.Key || msg.Version != m.Version {
			o.altered = fmt.Sprintf("%s arrived as %+v", m.sent, msg)
		}
	})
	return original, mode
}

func (o *observations) failed(name string) { o.update(name, func(m *fate) { m.failures++ }) }
func (o *observations) edit(name string)   { o.update(name, func(m *fate) { m.edited = true }) }

func (o *observations) unwanted(name string) (how feature) {
	o.update(name, func(m *fate) { how = m.Unwanted })
	return how
}

func (o *observations) prepare(name string, firstPass moment) {
	o.update(name, func(m *fate) { m.preparedAt = max(m.preparedAt, firstPass) })
}

func (o *observations) replayHere(name string) {
	o.update(name, func(m *fate) { m.replayedHere = true })
}

func (o *observations) discard(name string) {
	o.update(name, func(m *fate) { m.discarded, m.discardDays = true, append(m.discardDays, o.today()) })
	o.mu.Lock()
	defer o.mu.Unlock()
	o.discards, o.stillDiscarded = append(o.discards, name), append(o.stillDiscarded, name)
}

func (o *observations) reopen(name string) {
	o.update(name, func(m *fate) { m.discarded = false })
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stillDiscarded = slices.DeleteFunc(o.stillDiscarded, func(other string) bool { return other == name })
}

func (o *observations) wasAlwaysOrdered() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return !slices.ContainsFunc(o.lives, func(l *life) bool { return !l.keepsOrder() })
}

func (o *observations) discarded() (ever, still []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.discards), slices.Clone(o.stillDiscarded)
}

func (o *observations) noteLetters(letters []*dlq.Letter) {
	for _, letter := range letters {
		o.update(nameOf(letter.Message), func(m *fate) {
			if !slices.Contains(m.reasons, letter.Reason) {
				m.reasons = append(m.reasons, letter.Reason)
			}
		})
	}
}

// unfixed returns the names of the messages that will still fail.
func (o *observations) unfixed() (names []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, m := range o.fates {
		if m.behaviour != (behaviour{}) || m.Unwanted == invalid {
			names = append(names, m.Name)
		}
	}
	return names
}

// fix ends the failures of messages. The service skips an invalid one from then on.
func (o *observations) fix(names []string) {
	for _, name := range names {
		o.update(name, func(m *fate) {
			m.behaviour = behaviour{}
			if m.Unwanted == invalid {
				m.Unwanted = skipped
			}
		})
	}
}

func (o *observations) begin(settings features) *life {
	o.mu.Lock()
	defer o.mu.Unlock()
	l := &life{period: period{from: o.now(), to: never}, settings: settings}
	o.lives = append(o.lives, l)
	return l
}

func (o *observations) end(l *life) {
	o.mu.Lock()
	defer o.mu.Unlock()
	l.to = o.now()
}

func (o *observations) disturb() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.disturbances = append(o.disturbances, period{from: o.now(), to: never})
}

// calm ends the disturbances that began before a moment at which the service was at rest.
func (o *observations) calm(atRest moment) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for i, d := range o.disturbances {
		if d.from < atRest && d.to == never {
			o.disturbances[i].to = atRest
		}
	}
}

func (o *observations) isDisturbed() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.ContainsFunc(o.disturbances, func(d period) bool { return d.to == never })
}

// Write collects the log of the service.
func (o *observations) Write(line []byte) (int, error) {
	o.warn(strings.TrimSpace(string(line)))
	return len(line), nil
}

func (o *observations) warn(text string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.warnings = append(o.warnings[max(len(o.warnings)-7, 0):], fmt.Sprintf("%.500s", text))
}

func (o *observations) lastWarnings() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return strings.Join(o.warnings, "\n")
}

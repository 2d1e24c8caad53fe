package inboxmodel_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// The checkers of progress. The settings of a history have at most one, which selects its kind of trouble.
const (
	bystanders        feature = "bystanders"
	usersTransactions feature = "transactions"
	restarts          feature = "restarts"
	noOperator        feature = "no-operator"
)

// Settings of a history with such a checker. It may also have batches, viaInbox and gate.
const (
	threeReplicas feature = "three replicas"
	withSource    feature = "an ordered source" // so the service chooses Strict
	withRelay     feature = "a relay"

	// webProcess gives process 0 neither the source nor the ordering of the others.
	webProcess feature = "a web process"

	// updateLast makes all transactions call Semel before they update their account, and not after that.
	updateLast feature = "update last"

	// withCarrier makes each message call a provider, under MaxRate and with Login.
	withCarrier feature = "a limit and a login"
)

// The ways in, besides storingWays.
const (
	bySource feature = "the source"
	byTimer  feature = "a timer"
)

// The calls that a user's transaction or a handler can make, besides byStoreTx, byTimer and cancelTimer.
const (
	namedTimer feature = "set a named timer"
	writeEvent feature = "write an event"
	again      feature = "repeat a message"
)

// Steps, besides send, restart, crash, databaseAway, tableLocked and providerAway.
const (
	stickKey feature = "the handler is stuck"
	slowKey  feature = "the handler is slow"
	failKey  feature = "the handler fails"
	lockKey  feature = "another session locks the account"
	limitKey feature = "the key's account is at its limit"

	breakLogin feature = "the token is revoked, and the login fails"

	backlog      feature = "backlog"
	awaitHealthy feature = "await the healthy keys"
	transact     feature = "users' transactions"
	stopProcess  feature = "stop"
	startProcess feature = "start"
)

var (
	progressCheckers = features{bystanders, usersTransactions, restarts, noOperator}
	progressSettings = features{threeReplicas, webProcess, withRelay}
)

// A seed whose last three digits are at least firstProgressSeed has a checker of progress.
const firstProgressSeed = 800

// From firstCarrierSeed on, the checkers bystanders and noOperator have withCarrier.
const firstCarrierSeed = 920

// checkerOf returns the checker of progress that a seed has, or "".
func checkerOf(seed uint64) feature {
	if seed%1000 < firstProgressSeed {
		return ""
	}
	return progressCheckers[seed%uint64(len(progressCheckers))]
}

// progressDrawer draws a history for a checker of progress.
type progressDrawer struct {
	drawer
	history

	// ways holds the ways in that the history uses.
	ways features
}

func drawProgress(seed uint64) history {
	d := &progressDrawer{drawer: drawer{Rand: rand.New(rand.NewPCG(seed, 5))}}
	checker := checkerOf(seed)
	deployments := []features{nil, {withSource}, {withSource}, {withSource, webProcess}, {viaInbox}}
	switch checker {
	case bystanders: // a strict ordering readies one row of a key at a time, so BestEffort has the harder job
		deployments = append(deployments, nil, nil, nil, nil)
	case restarts:
		deployments = append(deployments, features{withSource, webProcess}, features{viaInbox, webProcess}, features{withSource, viaInbox, webProcess})
	default:
	}
	d.Settings = slices.Concat(features{checker}, oneOf(&d.drawer, deployments), d.subset(features{threeReplicas}, 0.5), d.subset(features{batches}, 0.3))

	ways := append(features{byTimer}, storingWays...)
	if d.Settings.has(withSource) {
		ways = append(ways, bySource, bySource)
	}
	d.ways = append(d.subset(ways, 0.3), oneOf(&d.drawer, ways))
	d.keys = []string{"a", "b", "c", "d", "e", "f", "g", ""}
	switch hasCarrier := seed%1000 >= firstCarrierSeed; {
	case checker == bystanders && hasCarrier:
		d.drawLimit()
	case checker == noOperator && hasCarrier:
		d.drawLogin()
	case checker == bystanders:
		d.drawBystanders()
	case checker == usersTransactions:
		d.drawTransactions()
	case checker == restarts:
		d.drawRestarts()
	default:
		d.drawFaults()
	}
	return d.history
}

// drawBystanders gives one to five keys a trouble and a backlog. Healthy messages arrive behind that.
func (d *progressDrawer) drawBystanders() {
	troubled := make([]string, 1+d.IntN(maxTroubledKeys))
	kinds := append(d.subset(features{stickKey, slowKey, failKey, lockKey}, 0.25), oneOf(&d.drawer, features{stickKey, slowKey}))
	for i := range troubled {
		troubled[i] = fmt.Sprint("hot", i+1)
		d.add(step{Do: oneOf(&d.drawer, kinds), Key: troubled[i]})
	}

	// The backlog fills the default WorkAhead of all processes, even after its slow keys have run until the deadline.
	workAhead := 4 * replicaWorkers
	if d.Settings.has(batches) {
		workAhead = 2 * replicaWorkers * replicaBatch
	}
	depth := replicaCount(d.Settings)*workAhead/len(troubled) + int(deadline/slowHandler) + d.IntN(40)
	if d.chance(0.5) {
		d.add(step{Do: backlog, Keys: troubled, Times: depth, Via: d.way()})
	} else {
		for _, key := range troubled {
			d.add(step{Do: backlog, Keys: []string{key}, Times: depth, Via: d.way()})
		}
	}
	for range 2 + d.IntN(2) {
		if d.chance(0.3) { // a healthy key may be busy too
			d.add(step{Do: backlog, Keys: []string{oneOf(&d.drawer, d.keys)}, Times: 10 + d.IntN(40), Via: d.way()})
		}
		d.add(d.sending(d.way()), step{Do: awaitHealthy})
		if d.chance(0.5) {
			d.add(step{Do: backlog, Keys: troubled, Times: 1 + d.IntN(10), Via: d.way()})
		}
	}
}

// drawLimit gives one account a backlog that lasts for minutes under tightRate. It has more keys than the
// processes have workers. Healthy messages arrive behind it.
func (d *progressDrawer) drawLimit() {
	d.Settings = append(d.Settings, withCarrier)
	troubled := make([]string, replicaCount(d.Settings)*replicaWorkers+1+d.IntN(20))
	for i := range troubled {
		troubled[i] = fmt.Sprint("hot", i+1)
		d.add(step{Do: limitKey, Key: troubled[i]})
	}
	d.add(step{Do: backlog, Keys: troubled, Times: (250 + d.IntN(100)) / len(troubled), Via: d.way()})
	for range 2 {
		d.add(d.sending(d.way()), step{Do: awaitHealthy})
	}
}

// drawLogin lets the login fail at the start, and again after a revocation. All calls end in between,
// because a call whose token is revoked twice rightly fails.
func (d *progressDrawer) drawLogin() {
	d.Settings = append(d.Settings, withCarrier)
	for range 2 {
		d.add(step{Do: breakLogin, Times: 1 + d.IntN(4)}, d.sending(d.way()), d.sending(d.way()), step{Do: settle})
	}
}

// drawTransactions lets callers and handlers contend for a few accounts.
func (d *progressDrawer) drawTransactions() {
	d.Settings = append(d.Settings, d.subset(features{updateLast, withRelay}, 0.5)...)
	d.keys = d.keys[:1+d.IntN(3)]
	ofCallers := slices.Concat(
		oneOf(&d.drawer, []features{{byStoreTx}, {byStoreTx}, {byTimer}, {byStoreTx, byTimer}}),
		d.subset(features{namedTimer, cancelTimer, writeEvent}, 0.5), d.subset(features{again}, 0.25),
	)
	ofHandlers := d.subset(features{byStoreTx, namedTimer, cancelTimer, writeEvent}, 0.5)
	for range 2 + d.IntN(2) {
		s := step{Do: transact, Times: 1 + d.IntN(4)}
		if d.chance(0.5) {
			s = step{Do: send, Via: d.way()}
		}
		for _, s := range []step{s, {Do: transact, Times: 1 + d.IntN(4)}} {
			for range 8 + d.IntN(10) {
				m := d.plainMessage(oneOf(&d.drawer, d.keys))
				m.Takes, m.HandlerCalls = d.millis(20), d.subset(ofHandlers, 0.5)
				if m.HandlerCalls.has(byStoreTx) {
					m.Partner = oneOf(&d.drawer, d.keys)
				}
				if s.Do == transact {
					m.Calls = d.subset(ofCallers, 0.7)
				}
				s.Messages = append(s.Messages, m)
			}
			d.add(s)
		}
	}
}

// drawRestarts starts and stops the processes in any order, also for the first time.
func (d *progressDrawer) drawRestarts() {
	d.Settings = append(d.Settings, d.subset(features{withRelay}, 0.3)...)
	for range 8 + d.IntN(10) {
		do := oneOf(&d.drawer, features{startProcess, startProcess, stopProcess, restart, restart})
		d.add(step{Do: do, Pick: d.IntN(6), After: oneOf(&d.drawer, []int{0, 2, 10})})
		if d.chance(0.5) {
			s := d.sending(d.way())
			if s.Messages[0].Key != "" { // it names the aggregate
				s.Messages[0].HandlerCalls = features{writeEvent}
			}
			d.add(s)
		}
	}
}

// drawFaults lets messages meet faults that pass. They are few, because the default backoff takes seconds.
func (d *progressDrawer) drawFaults() {
	d.Settings = append(d.Settings, d.subset(features{gate}, 0.3)...)
	faults := append(d.subset(faultSteps, 0.4), oneOf(&d.drawer, faultSteps))
	for range 2 + d.IntN(3) {
		fault := d.step(oneOf(&d.drawer, faults))
		fault.Pick, fault.Times = d.IntN(6), min(fault.Times, 2)
		if fault.Do != crash {
			fault.For = d.millis(2500) // some outlast the default LockTimeout
		}
		s := d.sending(d.way())
		m := &s.Messages[d.IntN(len(s.Messages))]
		m.Failures, m.Way = d.IntN(5), oneOf(&d.drawer, []string{withError, withPanic, ignoredError, connectionCut})
		d.add(oneOf(&d.drawer, [][]step{{fault, s}, {s, fault}})...)
	}
}

// sending draws a step that sends a few healthy messages.
func (d *progressDrawer) sending(way feature) step {
	s := step{Do: send, Via: way}
	for range 1 + d.IntN(12) {
		m := d.plainMessage(oneOf(&d.drawer, d.keys))
		m.Takes = time.Duration(d.IntN(3)) * 5 * time.Millisecond
		s.Messages = append(s.Messages, m)
	}
	return s
}

func (d *progressDrawer) way() feature      { return oneOf(&d.drawer, d.ways) }
func (d *progressDrawer) add(steps ...step) { d.Steps = append(d.Steps, steps...) }

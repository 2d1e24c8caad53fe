package health

import (
	"cmp"
	"regexp"
	"slices"
	"time"

	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// This file decides which concerns a [State] has, and whether each needs a person. It does no I/O.
//
// An outage here is a [history.Pause]: a time in which a process waited, for example for the database or for a
// dependency. It is open until it ends. A [Line] is the stored messages that wait for one circuit breaker.

// These are all thresholds. The package comment lists them for operators.
const (
	// failingAfter is how long messages or events may fail before they need a person. An alert must fire within
	// 5 minutes, so this leaves 2 for the monitoring system. The SQL in states/only_waits.sql, of package
	// sqlfiles, repeats the value.
	failingAfter = 3 * time.Minute

	// A panic is a bug, which no wait mends. So a consumer needs a person at once if its handler has panicked on
	// panicsAtLeast messages, and no message has succeeded since.
	panicsAtLeast = 3

	// A failure counts as repeated if its message has failed repeatedAttempts times, or has failed again at
	// least repeatedAfter after the first time. A message gets its first attempts quickly, in memory, and one
	// short fault can fail them all. So the default quick attempts reach neither limit.
	repeatedAttempts = 4
	repeatedAfter    = time.Minute

	// Failures that have not repeated still count if they hit one in failingShare messages, and add up to
	// failingAttempts attempts. This rule finds a bad deploy whose retries have long delays.
	failingShare    = 20
	failingAttempts = 3

	// A minute fails if it has more than streakRatio failed attempts for each handled message.
	// A streak needs streakMinutes such minutes, with streakAttempts failed attempts in all. This rule finds
	// failing messages that are never stored in the inbox.
	streakRatio    = 4
	streakMinutes  = 3
	streakAttempts = 10

	// stoppedAfter is how long a consumer may be absent, as in a deploy.
	stoppedAfter = 2 * time.Minute

	// lateAfter is how long a ready message or an event may wait while its process runs.
	lateAfter = 5 * time.Minute

	// A consumer lags if lagAtLeast messages have waited in its broker for lagAfter, and the backlog
	// has not shrunk. A smaller count may consist of Kafka's transaction markers.
	lagAfter   = 15 * time.Minute
	lagAtLeast = 1000

	// relayGrace is how long an event may wait without a relay.
	relayGrace = 30 * time.Second

	// outageAfter is how long an outage may last. Outages with at most outageGap between them count as one.
	outageAfter = 5 * time.Minute
	outageGap   = time.Minute

	// heldAfter is how long a message may wait in a line. A burst at a rate limit takes time, and
	// needs no person. An open breaker is also an outage, and so is reported sooner.
	heldAfter = time.Hour

	// forgottenAfter is how long an operator's pause may last.
	forgottenAfter = time.Hour

	// A consumer receives a storm of duplicates at this many a minute, if they are also a
	// fifth of its messages.
	stormPerMinute = 60
	stormShare     = 5

	// An [Alarm] counts the messages that meet one condition, such as a skipped type. If no message has
	// succeeded since they began, silentFew or silentMany of them need a person: [State.isSilence] says which.
	// If the messages span silentSpan, they count as a lasting condition, and not as a single burst.
	silentFew  = 3
	silentMany = 10
	silentSpan = 2 * time.Minute

	// [State.isSilence] uses these two for a condition that a healthy consumer may meet all day. The condition
	// still counts as new if it has occurred beside successes for less than newFor. A faulty change, such as a
	// deploy, does not reach all partitions and replicas at the same moment, so some successes may follow it.
	// Successes count as steady if they have lasted for steadyAfter.
	newFor      = time.Minute
	steadyAfter = time.Hour

	// unwatchedAfter is how long the detection of lost commits, or the check of a schedule's timer, may fail.
	unwatchedAfter = 2 * time.Minute

	// While a lasting condition holds, its process records the [Alarm] again every 10 seconds, which is three
	// times in repeatedWithin. After that long without a record, the condition counts as ended.
	repeatedWithin = 35 * time.Second

	// standstillFor replaces repeatedWithin for a serial consumer that waits behind a failing message. It is
	// longer, because the consumer records that alarm only between attempts.
	standstillFor = time.Minute

	// currentFor is the age up to which a count still describes the present. The age of a minute's counts is
	// measured from the start of that minute.
	currentFor = 2 * time.Minute

	// oldSnapshotAfter is how long a database snapshot, such as that of a backup, may stay open.
	oldSnapshotAfter = 2 * time.Hour

	// wraparoundAge is about half of the age at which the server refuses writes. By default,
	// autovacuum keeps a database near a fifth of it.
	wraparoundAge = 1_000_000_000

	// lookBack is how far back the counts, outages and alarms are read.
	lookBack = time.Hour
)

// rejection matches the HTTP status of rejected credentials in an error. The database has only the text of
// an error, so no type or code can be checked.
var rejection = regexp.MustCompile(`(?i)\b(401 Unauthorized|403 Forbidden|status( code)?:? 40[13])\b`)

// IsRejection reports whether the text of an error says that credentials were rejected.
func IsRejection(text string) bool { return rejection.MatchString(text) }

// Judge returns the concerns of a state, in the order of [Compare]. A consumer has at most
// one concern of each kind, and so has the outbox. Only [Unreadable] repeats, for each part.
func Judge(s *State) []Concern {
	j := judge{State: s}
	for _, c := range s.Consumers {
		j.losses(c)
		j.leftovers(c)
		first := len(j.found)
		j.progress(c)
		nameHalt(c, j.found[first:])
		j.duplicates(c)
		j.alarms(c)
	}
	if s.CountErr(PartEvents) == nil {
		j.events(&s.Outbox)
	}
	j.vacuum(&s.Vacuum)
	for i := range s.Unread {
		j.add(Unknown, unreadable(&s.Unread[i]))
	}
	slices.SortStableFunc(j.found, func(a, b Concern) int { return Compare(&a, &b) })
	return j.found
}

// judge collects the concerns of a state. wording.go has their sentences.
type judge struct {
	*State
	found []Concern
}

func (j *judge) add(severity Severity, c Concern) {
	c.Severity = severity
	j.found = append(j.found, c)
}

func personIf(needed bool) Severity {
	if needed {
		return NeedsPerson
	}
	return Recovering
}

// hasLasted reports whether since is known, and at least d ago.
func (s *State) hasLasted(since time.Time, d time.Duration) bool {
	return !since.IsZero() && s.At.Sub(since) >= d
}

// losses reports the consumer's lost commits, and the records that Kafka has deleted before it read them.
func (j *judge) losses(c *Consumer) {
	for i, l := range c.Losses {
		j.add(personIf(l.State != lostcommits.GoingBack), lost(c, &c.Losses[i]))
	}
	if c.Deleted.Left > 0 {
		j.add(NeedsPerson, lost(c, &c.Deleted))
	}
	// A role may lack the privilege to read the losses. The outage that a loss causes then still reveals it.
	if p := c.Outage(); p != nil && p.Cause == activity.LostCommits && len(c.Losses) == 0 {
		j.add(NeedsPerson, j.stoppedByLoss(c, p))
	}
}

// leftovers finds the unknown calls and the dead letters, which only a person can end.
func (j *judge) leftovers(c *Consumer) {
	dead := c.Dead
	if c.UnknownCalls.N > 0 {
		j.add(NeedsPerson, j.unknownCalls(c))

		// The dead letters that wait for these calls need no concern of their own, because an operator's
		// decision on a call also replays its letter.
		dead -= c.DeadOfCalls
	}
	if dead > 0 {
		j.add(NeedsPerson, j.deadLetters(c, dead))
	}
}

// progress finds why the messages of a consumer wait. If the whole consumer is stopped, paused or in an
// outage, an old backlog is only the consequence. So progress then reports the reason, and skips the checks
// of the backlog.
func (j *judge) progress(c *Consumer) {
	isStopped := c.IsDown() && j.hasLasted(c.RanUntil, stoppedAfter)
	if isStopped {
		j.add(NeedsPerson, j.stopped(c))
	}
	isPaused := c.Operator.Paused() && !c.IsRetired()
	if isPaused {
		j.add(personIf(j.hasLasted(c.Operator.Since, forgottenAfter)), j.paused(c))
	}
	intakeWaits := j.outage(c)
	if isStopped || isPaused || intakeWaits {
		return
	}
	if c.Blocked.Behind > 0 {
		j.add(NeedsPerson, j.blockedKeys(c))
	}
	j.lines(c)
	j.sharedBreaker(c)
	j.failures(c)
	j.workers(c)
	j.lag(c)
}

// outage judges the outage of a consumer's processes, and reports whether it stops all messages.
func (j *judge) outage(c *Consumer) bool {
	p := c.Outage()
	switch {
	case p == nil:
		return false
	case p.Cause == activity.LostCommits: // [judge.losses] reports it
	case p.Cause == history.PauseStalled:
		j.add(NeedsPerson, j.stalled(c, p))
	case p.Cause == history.PauseTooOld:
		j.add(NeedsPerson, j.tooOld(c, p))
	case IsRejection(p.Error):
		j.add(NeedsPerson, j.rejected(c, p))
	default:
		since := outageStart(c.Outages, p)
		j.add(personIf(j.hasLasted(since, outageAfter)), j.waiting(c, p, since))
	}
	return stopsIntake(p)
}

// stopsIntake reports whether an outage stops all messages of its consumer. The outage of one dependency
// stops only the messages that need it.
func stopsIntake(p *history.Pause) bool {
	return p.Cause != history.PauseDependency && p.Cause != history.PauseBroker // stored messages need no broker
}

// Outage returns the gravest open outage of the consumer's processes, or nil. Among equals it
// returns the oldest. It ignores the operator's pause.
func (c *Consumer) Outage() *history.Pause {
	p := gravest(c.Outages)
	if c.Lines.Of(p) == nil {
		return p
	}
	// One account may be unavailable for days, which must not hide an outage of the whole consumer.
	wider := slices.DeleteFunc(slices.Clone(c.Outages), func(p history.Pause) bool { return p.Cause == history.PauseDependency })
	return cmp.Or(gravest(wider), p)
}

// WaitsAsAWhole reports whether the consumer has an outage that may hold up more than one [Line]. It is false
// if the messages of that outage wait in their own line, because the other messages then continue.
func (c *Consumer) WaitsAsAWhole() bool {
	p := c.Outage()
	return p != nil && c.Lines.Of(p) == nil
}

// gravest returns the open outage with the highest [gravity], the oldest among equals, or nil.
func gravest(outages []history.Pause) *history.Pause {
	var worst *history.Pause
	for i := range outages {
		p := &outages[i]
		if !p.EndedAt.IsZero() || gravity(p) == 0 {
			continue
		}
		if worst == nil || gravity(p) > gravity(worst) || gravity(p) == gravity(worst) && p.BeganAt.Before(worst.BeganAt) {
			worst = p
		}
	}
	return worst
}

// gravity ranks the outages that need a person at once above those that may end. It is 0 for other causes.
func gravity(p *history.Pause) int {
	switch p.Cause {
	case activity.LostCommits:
		return 4
	case history.PauseStalled, history.PauseTooOld:
		return 3
	case history.PauseDatabase, history.PauseGate, history.PauseDependency, history.PauseBroker:
		if IsRejection(p.Error) {
			return 2
		}
		return 1
	}
	return 0
}

// outageStart returns the start of an open outage. It includes the earlier outages with the same cause and
// dependency, across gaps of up to outageGap. Otherwise a breaker that opens and closes in turn, or a process
// that restarts, would keep the outage too young to need a person.
func outageStart(outages []history.Pause, open *history.Pause) time.Time {
	newestFirst := slices.SortedFunc(slices.Values(outages), func(a, b history.Pause) int { return b.BeganAt.Compare(a.BeganAt) })
	start := open.BeganAt
	for _, p := range newestFirst {
		isSame := p.Cause == open.Cause && p.Dependency == open.Dependency
		if isSame && (p.EndedAt.IsZero() || start.Sub(p.EndedAt) <= outageGap) {
			start = earliest(start, p.BeganAt)
		}
	}
	return start
}

// failures decides whether a consumer's failing messages need a person, or whether retries may still mend
// them. doc.go has the rules, under "Failing consumers", and [Failures] explains the counts.
func (j *judge) failures(c *Consumer) {
	f := c.Failures
	repeats := j.hasLasted(f.RepeatedSince, failingAfter)

	// A message with only one failed attempt is left out, because usually its handler has just asked for a delay.
	failed := f.Messages.N - f.Once
	isWidespread := j.hasLasted(f.Since, failingAfter) && f.Attempts >= failingAttempts &&
		failed*failingShare >= failed+c.handledSince(f.Since)
	streak, stop := j.failingStreak(c), j.standstillOf(c)
	switch {
	case stop != nil && stop.SeenAt.Sub(stop.BeganAt) >= failingAfter:
		j.add(NeedsPerson, standstill(c, stop))
	case f.Panics >= panicsAtLeast:
		j.add(NeedsPerson, panicking(c))
	case !streak.IsZero() && (f.Since.IsZero() || f.Since.Sub(streak) >= time.Minute):
		// The stored messages give no start, or a later one than the streak. So the streak dates the concern.
		found := failing(c, streak)
		found.MayBeOlder = j.hasLasted(streak, lookBack)
		j.add(NeedsPerson, found)
	case !streak.IsZero(), (repeats || isWidespread) && !c.hasRecovered():
		j.add(NeedsPerson, failing(c, f.Since))
	case j.hasLasted(f.PostponedSince, failingAfter) && !j.hadOutageWithin(c, failingAfter):
		// A postponed message has an error, but has used no attempt. It waits for a dependency, or for a
		// process that knows its type. Here no outage explains that wait.
		j.add(NeedsPerson, failing(c, f.PostponedSince))
	case stop != nil:
		j.add(Recovering, standstill(c, stop))
	case f.Messages.N > 0 && !c.WaitsAsAWhole(): // otherwise they may only wait for a dependency
		j.add(Recovering, retrying(c))
	}
}

// hasRecovered reports whether the failures lasted less than failingAfter, and messages were handled in a
// later minute. After such a short fault, its last messages may still wait minutes for their retry.
func (c *Consumer) hasRecovered() bool {
	f := c.Failures
	return !f.Last.IsZero() && f.Last.Sub(f.Since) < failingAfter && c.handledSince(f.Last.Add(time.Minute)) > 0
}

// hadOutageWithin reports whether an outage is open or has ended within d, which would explain postponed
// messages (see [Failures]). An outage whose messages wait in a [Line] does not count, because it postpones
// no message.
func (j *judge) hadOutageWithin(c *Consumer, d time.Duration) bool {
	return slices.ContainsFunc(c.Outages, func(p history.Pause) bool { return !j.hasLasted(p.EndedAt, d) && c.Lines.Of(&p) == nil })
}

// handledSince counts the messages that were handled since the start of the minute that contains t.
func (c *Consumer) handledSince(t time.Time) (n int64) {
	for _, m := range c.Minutes {
		if !m.At.Before(t.Truncate(time.Minute)) {
			n += m.Handled
		}
	}
	return n
}

// failingStreak returns the start of the current streak of failing minutes, or zero.
// Idle minutes do not end a streak.
func (s *State) failingStreak(c *Consumer) time.Time {
	var first, last time.Time
	var minutes, attempts int64
	for _, m := range slices.Backward(c.Minutes) {
		if m.FailedAttempts == 0 && m.Handled == 0 {
			continue
		}
		if m.FailedAttempts <= streakRatio*m.Handled {
			break
		}
		first, last = m.At, latest(last, m.At)
		minutes, attempts = minutes+1, attempts+m.FailedAttempts
	}
	// If an outage or a pause has ended since the last failing minute, it explains those failures.
	isCurrent := !s.hasLasted(last, currentFor) && last.After(c.resumedAt())
	isLong := s.hasLasted(first, failingAfter+time.Minute) // the failures may have begun at that minute's end
	if minutes < streakMinutes || attempts < streakAttempts || !isCurrent || !isLong {
		return time.Time{}
	}
	return first
}

// resumedAt returns the end of the last pause or outage of the whole consumer, or zero.
func (c *Consumer) resumedAt() time.Time {
	at := c.Operator.ResumedAt
	for _, p := range c.Outages {
		if p.Cause != history.PauseDependency {
			at = latest(at, p.EndedAt)
		}
	}
	return at
}

// workers reports stored messages that have been ready for too long. The limit is shorter if no worker seems
// to run.
func (j *judge) workers(c *Consumer) {
	if c.Stored.OldestReady == 0 {
		return
	}
	since := j.At.Add(-c.Stored.OldestReady)
	limit := lateAfter
	if j.HasNoWorker(c) {
		limit = stoppedAfter
	}
	// After a pause or an outage, the workers need time for the messages that it held up.
	if j.hasLasted(latest(since, c.resumedAt()), limit) {
		j.add(NeedsPerson, j.noWorker(c, since))
	}
}

// lag reports a consumer that falls behind its broker. It finds the broker's backlog of lagAfter ago, and
// subtracts the messages that the consumer has settled since. The consumer lags if lagAtLeast remain, and
// the current backlog is no smaller than the earlier one.
//
// A count from before the end of a pause or an outage is not compared. So the consumer then gets the whole
// of lagAfter to begin catching up.
func (j *judge) lag(c *Consumer) {
	now := j.InBroker(c)
	var settled int64
	for _, m := range slices.Backward(c.Minutes) {
		settled += m.Handled + m.Duplicates + m.Dead
		if m.InBroker < 0 || !j.hasLasted(m.At, lagAfter) { // InBroker is -1 if that minute has no count
			continue
		}
		isComparable := !now.Unknown && !j.hasLasted(m.At, lagAfter+currentFor) && m.At.After(c.resumedAt())
		if isComparable && m.InBroker-settled >= lagAtLeast && now.N >= m.InBroker {
			j.add(NeedsPerson, lagging(c, now))
		}
		return
	}
}

// InBroker counts the messages of a consumer in its broker. Only a running process counts them.
func (s *State) InBroker(c *Consumer) Count {
	if !c.Running || !c.Sample.HasBroker || s.hasLasted(c.Sample.At, currentFor) {
		return Count{Unknown: true}
	}
	return Count{N: c.Sample.InBroker}
}

// HasNoWorker reports whether the recorded activity shows no worker of the consumer. It is false shortly
// after a process has stopped, as in a deploy, and if the activity could not be read.
func (s *State) HasNoWorker(c *Consumer) bool {
	isBetweenProcesses := c.IsDown() && !s.hasLasted(c.RanUntil, stoppedAfter)
	return !c.Running && !isBetweenProcesses && s.Knows(PartActivity)
}

// Backlog counts the messages of a consumer in the inbox and the broker. Parked messages count
// as dead. Only a running process counts the broker; see [Consumer.Sample] for its last count.
func (s *State) Backlog(c *Consumer) Count {
	stored := c.Stored.Total() - c.Stored.Parked
	switch {
	case !s.Knows(PartMessages) || c.IsDown():
		return Count{Unknown: true}
	case !c.Running && (!c.OnDemand || c.Sample.HasBroker), !s.Knows(PartActivity):
		// The consumer may have a broker, but no process is known to count it. OnDemand means that a process
		// uses the inbox without Run or Work. Such a consumer is taken to have no broker, unless one was counted.
		return atLeast(stored)
	case c.Sample.HasBroker && s.hasLasted(c.Sample.At, currentFor), c.lacksBroker():
		// The count of the broker is out of date, or the consumer cannot read from its broker.
		return atLeast(stored)
	}
	// The broker is counted once a minute, and its backlog only grows while intake is paused.
	// A count from before the pause is no lower bound, because its messages may have been handled.
	if since := c.intakePausedSince(); c.Sample.HasBroker && !since.IsZero() {
		if c.Sample.At.Before(since) {
			return atLeast(stored)
		}
		return atLeast(stored + c.Sample.InBroker)
	}
	return Count{N: stored + c.Sample.InBroker, AtLeast: c.StoredAtLeast}
}

// intakePausedSince returns the start of the operator's pause or of an outage that stops all messages, or zero.
func (c *Consumer) intakePausedSince() time.Time {
	if c.Operator.Paused() {
		return c.Operator.Since
	}
	if p := c.Outage(); p != nil && stopsIntake(p) {
		return p.BeganAt
	}
	return time.Time{}
}

func (c *Consumer) lacksBroker() bool {
	return slices.ContainsFunc(c.Outages, func(p history.Pause) bool { return p.Cause == history.PauseBroker && p.EndedAt.IsZero() })
}

// Current returns the highest counts of the current and the previous minute. At is the
// minute with the most duplicates.
func (s *State) Current(c *Consumer) history.Figure {
	var peak history.Figure
	for _, m := range c.Minutes {
		if s.hasLasted(m.At, currentFor) {
			continue
		}
		peak.Handled = max(peak.Handled, m.Handled)
		peak.FailedAttempts = max(peak.FailedAttempts, m.FailedAttempts)
		if m.Duplicates >= peak.Duplicates {
			peak.Duplicates, peak.At = m.Duplicates, m.At
		}
	}
	return peak
}

// Handled counts the messages that a consumer handles in a minute. It is unknown for a consumer
// that has never reported, which may run with its activity switched off.
func (s *State) Handled(c *Consumer) Count {
	hasReported := c.OnDemand || !c.RanUntil.IsZero() && !c.IsRetired() || len(c.Minutes) > 0
	return Count{N: s.Current(c).Handled, Unknown: !hasReported}
}

// duplicates reports a storm of duplicates. It never needs a person, because duplicates have no effect.
func (j *judge) duplicates(c *Consumer) {
	now := j.Current(c)
	n := now.Duplicates
	if n < stormPerMinute || n*stormShare < n+now.Handled {
		return
	}
	// The storm includes the adjacent earlier minutes that reach the threshold, and a fifth of the current rate.
	since := now.At
	for _, m := range slices.Backward(c.Minutes) {
		if m.At.Equal(since.Add(-time.Minute)) && m.Duplicates >= max(stormPerMinute, n/stormShare) {
			since = m.At
		}
	}
	if j.hasLasted(since, lookBack) { // the storm began before the minutes that were read
		since = time.Time{}
	}
	j.add(Recovering, storm(c, n, since))
}

// events judges each state of events on its own, so that one problem cannot hide another.
func (j *judge) events(o *Outbox) {
	if o.Quarantined.Count.N > 0 {
		j.add(NeedsPerson, quarantine(o))
	}
	if o.Failing.Count.N > 0 {
		// Since is the earliest first failure of these events. Oldest is when the oldest of them was written.
		lasts := j.hasLasted(o.Failing.Since, failingAfter) || j.hasLasted(o.Failing.Oldest, lateAfter)
		j.add(personIf(lasts), failingEvents(o))
	}
	// A relay stops an aggregate type when too many of its events have failed, and records that as an outage.
	stopped := slices.DeleteFunc(slices.Clone(o.Outages), func(p history.Pause) bool { return p.Cause != activity.MaxBlocked || !p.EndedAt.IsZero() })
	if len(stopped) > 0 {
		j.add(NeedsPerson, stoppedEvents(stopped))
	}
	oldest, outage := earliest(o.Pending.Oldest, o.Failing.Oldest), o.Outage()
	isLate := j.hasLasted(o.Free.Oldest, lateAfter) // a free event waits behind no failing or quarantined one
	hasNoRelay := o.Relays == 0 && j.Knows(PartEvents)
	switch {
	case o.Unpublished().N == 0:
	case hasNoRelay && j.hasLasted(oldest, relayGrace):
		j.add(NeedsPerson, noRelay(o, oldest))
	case outage != nil:
		since := outageStart(o.Outages, outage)
		j.add(personIf(isLate || j.hasLasted(since, outageAfter)), noBroker(o, outage, since))
	case isLate:
		j.add(NeedsPerson, lateEvents(o))
	}
}

// Outage returns the open outage of a relay that cannot publish to its broker, or nil.
func (o *Outbox) Outage() *history.Pause { return gravest(o.Outages) }

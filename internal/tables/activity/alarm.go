package activity

import (
	"context"
	"strconv"
	"strings"
	"time"
)

// A process can work without an error and still need a person, for example if it skips every
// message. It cannot decide that alone, because another replica may get the healthy traffic. So
// it only counts each condition. The table activity_alarms adds the counts of all processes up
// to a streak, which a success of any process ends. Package health judges the streaks.

// The kinds of conditions.
const (
	Untyped   = "untyped"   // a Mux has skipped a message because it has no type
	NoEffect  = "no_effect" // a message has ended without an effect and without a dead letter
	Refused   = "refused"   // a webhook has got another status than 200
	Unwatched = "unwatched" // the detection of lost commits is not running
	DiskFull  = "disk_full" // a write has met a full disk, although the database seems available
	Unordered = "unordered" // the consumer's ordering lacks keys, or its source does not keep the order

	Unscheduled   = "unscheduled"    // the timer of a schedule cannot be checked or set
	SharedBreaker = "shared_breaker" // a message waits in memory for the breaker of all names beyond MaxBreakers
	SourceRefused = "source_refused" // a service runs without a source that has refused its start
	Full          = "full"           // a delivery waits in memory, because its key or the inbox has reached its limit
	Standstill    = "standstill"     // all deliveries of a serial consumer wait behind one message

	// Paced is no fault. It shows that a long backlog advances under its MaxRate, and so needs no person yet. Its
	// subject is the name of the backlog.
	Paced = "paced"
)

const (
	// NoKey is the reason of [Unordered] for a message without a key. A message with a key is the success
	// that ends this streak.
	NoKey = "no key"

	// ManyKeyless is the number of such messages in a row that is worth a report.
	ManyKeyless = 20
)

const (
	// maxConditions bounds the memory of conditions, because a message's type may contain an id. Beyond
	// that number, a process no longer tells types apart.
	maxConditions = 500

	maxTypeBytes = 200
)

// Condition is one way in which a consumer may need a person. Only its Type may come from a message.
type Condition struct {
	Kind string

	// Subject says where the condition holds, such as an endpoint. It may be empty.
	Subject string

	// Reason is a clause for an operator. An empty one stands for a success, which ends the
	// streaks of the same kind and subject.
	Reason string

	// Type, if set, gives each type of message a streak of its own.
	Type string

	// Routine is set if a healthy consumer may meet the reason all day. Conditions with the same Reason must
	// agree on it, because their row in the table keeps the first value.
	Routine bool
}

// maxGap returns the time without an occurrence that ends a streak, or 0 if only a success does.
func (c Condition) maxGap() time.Duration {
	switch {
	case c.Kind == Untyped:
		return time.Hour
	case c.Reason != "" && (c.Kind == NoEffect || c.Kind == Refused), c.Reason == NoKey:
		return 0
	}
	return time.Minute
}

// streak holds the unwritten occurrences of a condition. FirstAt is the time of the first, and SeenAt
// that of the last. BeganAt and Count start again at the first occurrence after a success. FirstAt does
// not, because the write uses it to measure the gap since the last occurrence in the table.
type streak struct {
	FirstAt time.Time `json:"first_at"`
	BeganAt time.Time `json:"began_at"`
	SeenAt  time.Time `json:"seen_at"`
	Count   int64     `json:"count"`
	Detail  string    `json:"detail"`
}

// alarm is a row of activity_alarms.
type alarm struct {
	streak
	Kind       string  `json:"kind"`
	Subject    string  `json:"subject"`
	Reason     string  `json:"reason"`
	Routine    bool    `json:"routine"`
	GapSeconds float64 `json:"gap_seconds,omitempty"`
}

// alarms holds the conditions of a process.
type alarms struct {
	// streaks keeps its entries after a write, so that a message allocates nothing.
	streaks map[Condition]*streak

	// standing holds the conditions that last until their caller ends them, each with its detail: see
	// [Recorder.Alarm] and [Recorder.Wait]. The key is a pointer, so that each call has its own entry.
	standing map[*Condition]string

	// unwritten is set if the next write has rows.
	unwritten bool
}

func newAlarms() alarms {
	return alarms{streaks: make(map[Condition]*streak), standing: make(map[*Condition]string)}
}

// note counts one occurrence of c. If a success has come since the streak began, the count starts again.
func (as *alarms) note(now time.Time, c Condition, detail string) {
	s := as.streakOf(c)
	switch {
	case s.Count == 0:
		s.FirstAt, s.BeganAt = now, now
	case c.Reason != "" && as.hasSucceededSince(c, s.BeganAt):
		s.BeganAt, s.Count = now, 0
	}
	s.Count++
	s.SeenAt, s.Detail = now, detail
	as.unwritten = true
}

// streakOf returns the streak of c, and creates it if necessary. Beyond maxConditions, a new type shares
// the streak without a type.
func (as *alarms) streakOf(c Condition) *streak {
	c.Type = c.Type[:min(len(c.Type), maxTypeBytes)]
	if s := as.streaks[c]; s != nil {
		return s
	}
	if c.Type != "" && len(as.streaks) >= maxConditions {
		c.Type = ""
		return as.streakOf(c)
	}
	c.Type = strings.Clone(c.Type)
	as.streaks[c] = &streak{}
	return as.streaks[c]
}

func (as *alarms) hasSucceededSince(c Condition, t time.Time) bool {
	success := as.streaks[Condition{Kind: c.Kind, Subject: c.Subject}]
	return success != nil && !success.SeenAt.Before(t)
}

// take returns the rows for a write. A condition that still stands counts as one more occurrence in
// each write, which keeps its streak alive.
func (as *alarms) take() []alarm {
	for c, detail := range as.standing {
		as.note(time.Now(), *c, detail)
	}
	var rows []alarm
	for c, s := range as.streaks {
		if s.Count == 0 {
			continue
		}
		row := alarm{streak: *s, Kind: c.Kind, Subject: c.Subject, Reason: c.Reason, Routine: c.Routine, GapSeconds: c.maxGap().Seconds()}
		if c.Type != "" {
			row.Reason += ": " + strconv.Quote(c.Type) // quoting makes any bytes storable, and keeps two types apart
		}
		rows = append(rows, row)
		*s = streak{}
		if c.Kind == Paced { // the number of accounts has no bound
			delete(as.streaks, c)
		}
	}
	as.unwritten = len(as.standing) > 0
	return rows
}

// Note records one occurrence of a condition. The error may be nil.
func (r *Recorder) Note(ctx context.Context, c Condition, err error) {
	detail := errorText(err)
	r.record(ctx, func(now time.Time, _ *counts) { r.alarms.note(now, c, detail) })
}

// Alarm reports a standing condition until the caller calls end, which it may do repeatedly.
// The subject says where the condition holds, and may be empty. Alarm does not log.
func (r *Recorder) Alarm(kind, subject string, err error) (end func()) {
	c, detail := &Condition{Kind: kind, Subject: storable(subject, maxNameBytes), Reason: kind}, errorText(err)
	r.stand(c, detail)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if _, stands := r.alarms.standing[c]; stands { // an earlier call, or the recorder's shutdown, may have ended it
			delete(r.alarms.standing, c)
			r.alarms.note(time.Now(), Condition{Kind: kind, Subject: c.Subject}, "") // a success, which ends the streak
			r.schedule(r.interval)
		}
	}
}

// Wait reports that a message waits in memory, until the caller calls end. Unlike with
// [Recorder.Alarm], the end is no success, because other messages may still wait.
func (r *Recorder) Wait(kind, cause string) (end func()) {
	c, detail := &Condition{Kind: kind, Reason: kind}, storable(cause, maxErrorBytes)
	r.stand(c, detail)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.alarms.standing, c)
	}
}

// stand makes c a standing condition, and counts its first occurrence.
func (r *Recorder) stand(c *Condition, detail string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.alarms.standing[c] = detail
	r.alarms.note(time.Now(), *c, detail)
	r.schedule(r.interval)
}

// HasAlarms reports whether the recorder has ever noted a condition.
func (r *Recorder) HasAlarms() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.alarms.streaks) > 0
}

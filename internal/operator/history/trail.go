package history

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// trail collects the history of one message at one consumer. No single table has that history. It comes
// from the message's record (its claim in processed_messages), its row in the inbox, its dead letters, its
// calls, and the activity that processes write about attempts.
type trail struct {
	Message
	consumerID int32
	claimedAs  string // the UUID that stands for the message's id in the tables

	// names are the message's ids as text. It has two if the inbox's Config.ID has replaced the producer's id.
	names []string

	// outcome, processedAt and fingerprint come from its record.
	outcome     string
	processedAt time.Time
	fingerprint int64

	// reusedID is set for a mismatch, to the UUID of the first message with its id. reusedAt is set for that first
	// message if processedAt may be overwritten, to the arrival of the mismatch. See [trail.distrustRecord].
	reusedID string
	reusedAt time.Time

	// inInbox is the state of its row in the inbox, and storedAt the time of that row.
	inInbox  string
	storedAt time.Time
}

// label holds the fields of a message that several tables record. Any of them may be empty in one table, so
// a trail learns them from each row that it reads.
type label struct {
	id, messageType, correlationID string
	key                            []byte
}

func (l *label) targets() []any {
	return []any{&l.id, &l.messageType, pgscan.Bytes(&l.key), &l.correlationID}
}

// learn fills the empty fields of the message from l, and notes the id in l among its names.
func (t *trail) learn(l label) {
	t.Type = cmp.Or(t.Type, l.messageType)
	t.Key = cmp.Or(t.Key, string(l.key))
	t.CorrelationID = cmp.Or(t.CorrelationID, l.correlationID)
	if l.id != "" && !slices.Contains(t.names, l.id) {
		t.names = append(t.names, l.id)
	}
}

func (t *trail) hasID(id string) bool { return id == t.claimedAs || slices.Contains(t.names, id) }

// readTrails adds the messages that are claimed under ids and are not in the history yet.
// It reads at most bound messages, and reports whether there are more.
func (f *finder) readTrails(ctx context.Context, ids []string, bound int) (cut bool, err error) {
	if len(ids) == 0 {
		return false, nil
	}
	trails, err := f.readMessages(ctx, ids, bound+1)
	if err != nil {
		return false, err
	}
	cut = len(trails) > bound
	trails, err = f.withFirstMessages(ctx, trails[:min(len(trails), bound)])
	if err != nil {
		return false, err
	}
	trails = slices.DeleteFunc(trails, func(t *trail) bool { return same(f.found, t) != nil })
	mismatches, err := f.readLetters(ctx, trails)
	if err != nil {
		return false, err
	}
	trails, err = f.withMismatches(ctx, trails, mismatches)
	if err != nil {
		return false, err
	}
	for _, read := range []func(context.Context, []*trail) error{f.readActivity, f.readCalls} {
		if err := read(ctx, trails); err != nil {
			return false, err
		}
	}
	f.found = append(f.found, trails...)
	return cut, nil
}

// same returns the one among trails that describes the same message as t, or nil.
func same(trails []*trail, t *trail) *trail {
	for _, known := range trails {
		if known.consumerID == t.consumerID && known.claimedAs == t.claimedAs {
			return known
		}
	}
	return nil
}

// readMessages finds the ids at each consumer, with their records and inbox rows.
func (f *finder) readMessages(ctx context.Context, ids []string, limit int) (trails []*trail, err error) {
	if len(ids) == 0 {
		return nil, nil
	}
	var t trail
	var l label
	var recordedID string
	targets := []any{&t.consumerID, &t.claimedAs, &t.Consumer, &recordedID, &t.outcome, utc{&t.processedAt}, &t.fingerprint, &t.inInbox, utc{&t.storedAt}, utc{&t.ReadyAt}, &t.Behind, &t.WaitsFor, utc{&t.WaitsSince}, &t.SetBy}
	err = f.each(ctx, f.sql("messages"), []any{ids, f.consumers, limit}, append(targets, l.targets()...), func() {
		found := t
		found.learn(label{id: recordedID})
		found.learn(l)
		found.noteReusedID()
		trails = append(trails, &found)
	})
	return trails, err
}

// eachOfTrails runs a query about the given messages. It scans each row into targets, and calls add with the
// row's message. Two further columns precede the targets: the message's position in trails, and the row's
// number among those of that message, both from 1. rows names the rows in the note that some are left out.
func (f *finder) eachOfTrails(ctx context.Context, trails []*trail, sql, rows string, targets []any, add func(*trail)) error {
	if len(trails) == 0 {
		return nil
	}
	var consumers []int32
	var ids []string
	for _, t := range trails {
		consumers, ids = append(consumers, t.consumerID), append(ids, t.claimedAs)
	}
	var message, row int
	return f.each(ctx, sql, []any{consumers, ids, maxPerMessage + 1}, append([]any{&message, &row}, targets...), func() {
		if row > maxPerMessage {
			f.limit("A message has more than %d %s: the rest are not shown.", maxPerMessage, rows)
			return
		}
		add(trails[message-1])
	})
}

// readLetters gives each message its dead letter. A mismatch is another message, so its letter begins a new trail.
func (f *finder) readLetters(ctx context.Context, trails []*trail) (mismatches []*trail, err error) {
	var d Letter
	var fingerprint int64
	var setBy string
	var l label
	targets := []any{
		&d.ID, &d.Reason, &d.State, &d.Owner, &d.Error, &d.Attempts, &d.Copies, &d.Origin, &d.DecidedBy,
		utc{&d.CreatedAt},
		utc{&d.LastFailedAt},
		utc{&d.ResolvedAt},
		&fingerprint, &setBy,
	}
	err = f.eachOfTrails(ctx, trails, f.sql("letters"), "dead letters", append(targets, l.targets()...), func(t *trail) {
		if d.Reason == "mismatch" {
			t.learn(label{id: l.id})
			t = mismatchOf(t, fingerprint)
			t.ID, mismatches = l.id, append(mismatches, t)
		}
		t.learn(l)
		t.SetBy = cmp.Or(t.SetBy, setBy)
		t.Letters = append(t.Letters, d)
	})
	return mismatches, err
}

func (f *finder) readActivity(ctx context.Context, trails []*trail) error {
	var s Step
	var outcome string
	var l label
	targets := []any{utc{&s.At}, &outcome, &s.Attempt, &s.Error, &s.Process}
	return f.eachOfTrails(ctx, trails, f.sql("activity"), "attempts and duplicates", append(targets, l.targets()...), func(t *trail) {
		if outcome != "mismatch" { // that row has the type and the key of another message
			t.learn(l)
		}
		step := s
		switch outcome {
		case "failed":
			step.Kind = AttemptFailed
		case "stored":
			step.Kind = Stored
		case "dead":
			step.Kind, step.AfterReplay = Dead, true
		case "duplicate", "mismatch":
			step.Kind, step.Detail = Duplicate, outcome
		default:
			step.Kind, step.Detail = Handled, outcome
		}
		if step.Kind != AttemptFailed {
			step.Attempt = 0
		}
		t.Steps = append(t.Steps, step)
	})
}

func (f *finder) readCalls(ctx context.Context, trails []*trail) error {
	var c Call
	var id string
	targets := []any{&c.Step, &c.State, &c.IdempotencyKey, &c.Error, &c.ResolvedBy, &c.Attempts, &c.Generation, utc{&c.CreatedAt}, utc{&c.UpdatedAt}, &id, &c.Unused, &c.isConfirmed}
	return f.eachOfTrails(ctx, trails, f.sql("calls"), "calls", targets, func(t *trail) {
		t.learn(label{id: id})
		c.ConsumerID, c.MessageID = t.consumerID, uuid.MustParse(t.claimedAs)
		t.Calls = append(t.Calls, c)

		// Only the present state is stored, so its step has the time of the last change.
		if c.Attempts > 1 || c.ResolvedBy != "" || c.UpdatedAt.Sub(c.CreatedAt) >= time.Second {
			t.Steps = append(t.Steps, Step{At: c.CreatedAt, Kind: CallBegan, Detail: c.Step})
		}
		t.Steps = append(t.Steps, Step{At: c.UpdatedAt, Kind: Called, Detail: c.Step + ": " + c.State, Error: c.Error})
	})
}

// finish derives the message's state, and the steps that its rows imply.
func (t *trail) finish() {
	sortSteps(t.Steps)
	t.ID, t.ClaimedAs, t.Mismatch = cmp.Or(t.reusedID, t.claimedAs), t.claimedAs, t.reusedID != ""
	if len(t.names) > 0 {
		t.ID = t.names[0]
	}
	t.addDeadLetterSteps()
	t.noteDecidedCalls()

	// If the activity does not say when the message was stored, its row in the inbox does. With a dead letter
	// that is not reliable, because the row's time may then be that of a replay.
	if !t.storedAt.IsZero() && len(t.Letters) == 0 && t.lastStep(Stored) == nil {
		t.Steps = append(t.Steps, Step{At: t.storedAt, Kind: Stored})
	}
	t.State = t.state()
	if t.State == "processed" || t.State == "superseded" || t.State == "skipped" {
		t.addHandling()
	}
	sortSteps(t.Steps)
}

// addHandling adds the step of the message's outcome, unless the activity has it.
func (t *trail) addHandling() {
	sortSteps(t.Steps)
	step, hasTime := t.lastStep(Handled), t.reusedAt.IsZero()
	switch {
	case step != nil && hasTime:
		step.At = t.processedAt // the claim precedes the events that the handler wrote
	case hasTime:
		t.Steps = append(t.Steps, Step{At: t.processedAt, Kind: Handled, Detail: t.State})
	case step == nil:
		t.Steps = append(t.Steps, t.handlingWithoutRecord())
	}
}

// noteDecidedCalls marks the calls that have not changed since an operator resolved them.
func (t *trail) noteDecidedCalls() {
	for i := range t.Calls {
		c := &t.Calls[i]
		c.Decided = !c.isConfirmed && slices.ContainsFunc(t.Steps, func(s Step) bool {
			step, answer := s.CallDecision()
			return answer != "" && step == c.Step && !s.At.Before(c.UpdatedAt)
		})
	}
}

// hasCommitted reports whether the handler's writes have committed, which may include timers.
func (t *trail) hasCommitted() bool {
	return t.outcome == "processed" || t.outcome == "superseded" || t.outcome == "skipped"
}

// addDeadLetterSteps adds the steps of the kind Dead that the activity lacks. A message has one when it
// becomes a dead letter, and another for each failed replay. A letter keeps the times of the first and
// the last of them, and the latest error.
func (t *trail) addDeadLetterSteps() {
	slices.SortFunc(t.Letters, func(a, b Letter) int { return cmp.Compare(a.ID, b.ID) })
	for _, d := range t.Letters {
		death := Step{At: d.CreatedAt, Kind: Dead, Detail: d.Reason, Error: d.Error, Letter: d.ID}
		// Find the letter's last replay, and the last recorded death after a replay. The activity does not name
		// the letter of a death, so this loop also fills that in.
		var replayed, diedAgain time.Time
		for i := range t.Steps {
			switch s := &t.Steps[i]; {
			case s.Kind == Decision && s.Detail == "replay" && s.Letter == d.ID:
				replayed = s.At
			case s.Kind == Dead && s.Letter == 0 && !replayed.IsZero():
				s.Letter, s.Detail, diedAgain = d.ID, d.Reason, s.At
			}
		}

		// If the last replay has failed, a death must follow it. Without any replay, replayed and diedAgain are
		// both zero, so the next branch is not taken.
		lastReplayFailed := d.LastFailedAt.After(replayed) && d.State != "replaying" && d.State != "resolved"
		if lastReplayFailed && diedAgain.Before(replayed) {
			last := death // the activity lacks this death: its process has not written yet, or records nothing
			last.At, last.AfterReplay, diedAgain = d.LastFailedAt, true, d.LastFailedAt
			t.Steps = append(t.Steps, last)
		}
		if !diedAgain.IsZero() {
			death.Error = "" // the letter's error is that of a later death
		}
		t.Steps = append(t.Steps, death)
	}
}

// state returns the value of [Message.State]. A row in the inbox decides first, then a dead letter, then the
// message's record, and last the activity. If the record is purged, state also sets t.processedAt.
func (t *trail) state() string {
	// A parked row only blocks its key for a dead letter, so that letter decides the state.
	if t.inInbox != "" && t.inInbox != "parked" {
		return t.inInbox
	}
	for _, d := range t.Letters {
		switch d.State {
		case "discarded":
			return "discarded"
		case "open":
			return "dead"
		}
	}
	switch {
	case t.outcome != "":
		return t.outcome
	case t.lastStep(Handled) != nil: // its record is purged
		step := t.lastStep(Handled)
		t.processedAt = step.At
		return step.Detail
	case t.lastStep(AttemptFailed) != nil && len(t.Letters) == 0:
		return "failing"
	}
	return "unsettled"
}

func (t *trail) lastStep(kind StepKind) *Step {
	for i := range slices.Backward(t.Steps) {
		if t.Steps[i].Kind == kind {
			return &t.Steps[i]
		}
	}
	return nil
}

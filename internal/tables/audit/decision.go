package audit

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// Action is the kind of a decision. The texts are stored; they never change.
type Action string

// The actions on dead letters, events and calls. Look changes nothing: it records that an operator has
// viewed a payload.
const (
	Replay       Action = "replay"
	Discard      Action = "discard"
	Reopen       Action = "reopen"
	Assign       Action = "assign"
	Edit         Action = "edit"
	RetryEvent   Action = "retry_event"
	DiscardEvent Action = "discard_event"
	ResolveCall  Action = "resolve_call"
	Look         Action = "look"
)

// RunNow ends the delay of a stored message before its next attempt.
const RunNow Action = "run_now"

// The answers that an operator gives with "semel recover" after a failover or a restore has lost commits:
// read the lost messages again, or continue without that. Their decisions name a consumer and no message.
const (
	GoBack     Action = "go_back"
	AcceptLoss Action = "accept_loss"
)

// The actions on a whole consumer. Their decisions name no message. The detail of a pause is its reason.
const (
	Pause  Action = "pause"
	Resume Action = "resume"
	Retire Action = "retire"
)

// Split narrows the range of buckets that a consumer handles in this database. A bucket is a fixed share
// of a topic's messages. The decision's detail has the range before and after.
const Split Action = "split"

// Erase is the start or the end of an erasure, which removes one person's data from the tables. Its detail
// has counts, and nothing about the person.
const Erase Action = "erase"

// moveOutbox begins, cancels or finishes the move of an outbox to another destination.
const moveOutbox Action = "move_outbox"

// The actions on a job of package dlqjobs. The job's own changes are recorded for each dead letter.
const (
	StopJob     Action = "stop_job"
	ContinueJob Action = "continue_job"
)

// Note changes nothing. Its detail is an operator's reason for discarding a dead letter, or those of a job.
const Note Action = "note"

// MaxNote is the length of the longest note, in characters.
const MaxNote = 1000

// CheckNote returns an error unless note can be stored whole.
func CheckNote(note string) error {
	if utf8.RuneCountInString(note) > MaxNote || !isText(note) {
		return fmt.Errorf("a note is text of at most %d characters", MaxNote)
	}
	return nil
}

// maxByBytes is the length of the longest name of an operator.
const maxByBytes = 255

// Decision is one action of an operator. Fields that do not apply are zero.
type Decision struct {
	// ID, At, Role and Consumer are set by [Store.List] and ignored by
	// [Store.Record]. Role is the database role that logged in.
	ID       int64
	At       time.Time
	Role     string
	Consumer string

	Action Action

	// By is the operator's name as the caller gave it, at most 255 bytes, or "".
	By string

	// ConsumerID and MessageID name a message as it is claimed, that is, as the table processed_messages
	// records it.
	ConsumerID int32
	MessageID  [16]byte

	// LetterID names a dead letter. [Store.Record] then fills in its message, unless a [ResolveCall] names one.
	LetterID int64

	// EventID is the UUID of an event.
	EventID string

	// JobID names a job. It excludes EventID.
	JobID int64

	// Detail adds a short text, such as the new owner. It must not hold a payload.
	// Only the first 1,000 characters are kept.
	Detail string
}

func (d *Decision) check() error {
	switch {
	case !slices.Contains([]Action{Replay, Discard, Reopen, Assign, Edit, RetryEvent, DiscardEvent, ResolveCall, Look, RunNow, GoBack, AcceptLoss, Pause, Resume, Retire, Split, Erase, moveOutbox, StopJob, ContinueJob, Note}, d.Action):
		return fmt.Errorf("unknown action %.64q", d.Action)
	case len(d.By) > maxByBytes || !isText(d.By):
		return fmt.Errorf("name %.64q must be text of at most %d bytes", d.By, maxByBytes)
	case !isText(d.Detail):
		return fmt.Errorf("the detail of action %s must be text", d.Action)
	}
	return nil
}

// isText reports whether a text column of PostgreSQL can hold s.
func isText(s string) bool { return utf8.ValidString(s) && !strings.ContainsRune(s, 0) }

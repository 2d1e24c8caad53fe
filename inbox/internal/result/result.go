// Package result holds the values that attempt and policy exchange. The policy makes
// a [Plan]; an attempt follows it and returns a [Result].
//
// A message's record is its entry in processed_messages. Its row is its entry in inbox_messages, which only a
// stored message has. An alias is a record under a message's second id. A surrogate id
// replaces an unusable one. Package attempt writes both. The engine is Semel's own code, as opposed to user code.
package result

import (
	"context"
	"time"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/tables/stored"
)

// Kind says what happened. The zero value means that a step passed and the next one follows.
type Kind int8

// The kinds of results. Only Committed, HandlerCommitted and Escaped have changed
// the database for certain; CommitFailed may have.
const (
	Committed     Kind = iota + 1 // The transaction committed with Outcome.
	Recorded                      // The id has a record already, with Outcome.
	Alias                         // The record is another message's alias. Err is set if the message may be a copy.
	Distinct                      // The message is not known to be a copy of the message that has taken its surrogate id.
	Behind                        // An earlier message of the key is in the inbox.
	BehindBacklog                 // An earlier message of the key waits in Backlog.
	TooOld                        // The message's record may be purged.
	Gone                          // The message's row belongs to another process, or an operator decided on it.
	Full                          // The inbox has no room.
	Rejected                      // The message's id or size is unusable, or it has crashed too many processes.
	Repeat                        // The attempt must be repeated, and the next one will avoid the obstacle.
	Undone                        // The message's batch was rolled back.
	Unprepared                    // The handler has asked for a step outside the transaction. The policy never sees this kind.

	HandlerFailed    // The handler or Prepare failed.
	HandlerCommitted // The handler failed after it committed Claim itself.
	Escaped          // The handler committed writes outside the claim's transaction.
	ClaimFailed      // The claim failed.
	EngineFailed     // Another statement of the engine failed.
	CommitFailed     // COMMIT failed or got no answer.
)

// Result is the result of one attempt for one message.
type Result struct {
	Kind    Kind
	Outcome handler.Outcome
	Err     error

	// Began is the start of the attempt. It is zero for a result that precedes the first one.
	Began time.Time

	// Stopped is the cause of the context's end, if the attempt failed and its context has ended. The message
	// then goes back to its source or caller, and uses no attempt.
	Stopped error

	Differs   bool // The record has another fingerprint.
	Expired   bool // The handler's time was over before it returned.
	Abandoned bool // The handler has not returned.
	ConnLost  bool // The handler's connection is closed.
	Readied   bool // A row of the inbox became ready, or will after the plan's delay.

	// Backlog is set with BehindBacklog.
	Backlog string

	// Claim is set if the handler has committed the claim, or if that could not be ruled out.
	Claim *Claim

	// Letter is the dead letter that the transaction wrote.
	Letter *dlq.Letter

	// Server answered the claim, or the read of the record. It is zero if the attempt got no such answer.
	Server durable.Server
}

// Stops reports whether the step that returned r has decided the result, so that the caller must skip
// the remaining steps. That need not be a failure: a claim that finds a duplicate stops the attempt
// too. A step that has nothing to report returns the zero Result, and the next step follows.
func (r Result) Stops() bool { return r.Kind != 0 }

// Failure returns the result for an error, or the zero result if err is nil.
func Failure(ctx context.Context, kind Kind, err error) Result {
	if err == nil {
		return Result{}
	}
	return Result{Kind: kind, Err: err, Stopped: context.Cause(ctx)}
}

// Claim identifies the claim of a failed attempt, so that the engine can check whether the handler has
// committed that claim itself. Runner.resolveClaim in package attempt makes that check.
type Claim struct {
	Stamp int64 // Stamp is the time in the claim's record, in microseconds.
	Err   error // Err is the error of the attempt.
}

// Work is the purpose of an attempt.
type Work int8

// Handle, Store and DeadLetter claim the message. The other kinds of work finish a message that could not be
// claimed or run.
const (
	Handle Work = iota
	Store
	DeadLetter

	// RecordMismatch writes the dead letter of a second payload.
	RecordMismatch
	// CountCopy counts a copy in the dead letter of a message without an id, unless it is Distinct.
	// It first looks for the message's own [Plan.LetterInDoubt].
	CountCopy
	// PutBehind makes the message's row wait again behind the earlier rows of its key.
	PutBehind
	// RemoveHandled removes the row of a message that another process handled.
	RemoveHandled
	// RemoveSkipped removes the row of a message that was skipped or discarded.
	RemoveSkipped
)

// Plan says what the next attempt does. The zero value runs the handler.
type Plan struct {
	// Work is Handle, Store or DeadLetter. It also applies to later attempts, until the policy changes
	// it.
	Work Work

	// FollowUp, if set, replaces Work for one attempt.
	FollowUp Work

	// Err is the cause of Store or DeadLetter.
	Err error

	// Delay is the time until the next attempt of a stored message.
	Delay time.Duration

	// Place, if set, stores the message in a backlog.
	Place *stored.Place

	// Reason is the reason of the dead letter.
	Reason dlq.Reason

	// These hold the error with which the database has refused the dead letter, or its outbox event. If one is
	// set, the attempt writes a reduced letter or event.
	LetterRefused, EventRefused error

	// LetterInDoubt is the dead letter that a COMMIT without an answer may have written.
	LetterInDoubt *dlq.Letter

	// ReplaceAlias removes another message's alias before the claim.
	ReplaceAlias bool

	// Claim, if set, makes the attempt check first whether an earlier handler committed it.
	Claim *Claim

	// ClaimCommitted reports that a handler has committed Claim itself. The attempt that writes the dead
	// letter then updates that record, instead of making a new claim.
	ClaimCommitted bool
}

// Failures counts the failed attempts of a message.
type Failures struct {
	Attempts    int
	First, Last time.Time
	Tallies     string // Tallies has the attempts of each retry rule, in their stored form.
}

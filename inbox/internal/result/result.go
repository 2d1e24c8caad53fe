// Package result holds the values that attempt and policy exchange. The policy makes
// a [Plan]; an attempt follows it and returns a [Result].
package result

import (
	"context"
	"time"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
)

// Kind says what happened. The zero value means that a step passed and the next one follows.
type Kind int8

// The kinds of results. Only Committed, HandlerCommitted and Escaped have changed
// the database for certain; CommitFailed may have.
const (
	Committed Kind = iota + 1 // with Outcome
	Recorded                  // the id has a record already, with Outcome
	Alias                     // that record is another message's alias; with Err if the message may be a copy
	Behind                    // an earlier message of its key is in the inbox
	TooOld                    // its record may be purged
	Gone                      // its row in the inbox belongs to another process, or an operator decided
	Full                      // the inbox has no room
	Rejected                  // its id or size is unusable
	Repeat                    // the next attempt avoids the error
	Undone                    // its batch was rolled back

	HandlerFailed    // or Prepare
	HandlerCommitted // the handler failed after it committed Claim itself
	Escaped          // the handler committed writes outside the claim's transaction
	ClaimFailed      // an error of the claim
	EngineFailed     // an error of another statement of the engine
	CommitFailed     // an error of COMMIT
)

// Result is the result of one attempt for one message.
type Result struct {
	Kind    Kind
	Outcome handler.Outcome
	Err     error
	Stopped error // the cause, if the attempt failed and its context has ended

	Differs   bool // the record has another fingerprint
	Expired   bool // the handler's time was over before it returned
	Abandoned bool // the handler has not returned
	ConnLost  bool // the handler's connection is closed
	Readied   bool // a row of the inbox became ready, or will after the plan's delay

	Claim  *Claim      // the handler has committed it, or that could not be ruled out
	Letter *dlq.Letter // it was written in the transaction
}

// Failure returns the result for an error, or the zero result if err is nil.
func Failure(ctx context.Context, kind Kind, err error) Result {
	if err == nil {
		return Result{}
	}
	return Result{Kind: kind, Err: err, Stopped: context.Cause(ctx)}
}

// Claim identifies the claim of a failed attempt.
type Claim struct {
	Stamp int64
	Err   error // of the attempt
}

// Work is the purpose of an attempt.
type Work int8

// The first three claim the message. The others finish one that could not be claimed or run.
const (
	Handle Work = iota
	Store
	DeadLetter

	RecordMismatch // write the dead letter of a second payload
	CountCopy      // count a copy in the dead letter of a message without an id
	PutBehind      // return its row to its place in the key
	RemoveHandled  // remove the row of a message that another process handled
	RemoveSkipped  // likewise, of one that was skipped or discarded
)

// Plan says what the next attempt does. The zero value runs the handler.
type Plan struct {
	Work     Work // Handle, Store or DeadLetter; it stands until it is committed
	FollowUp Work // if set, it replaces Work for one attempt

	Err    error         // the cause of Store or DeadLetter
	Delay  time.Duration // Store: until the next attempt
	Reason dlq.Reason    // DeadLetter

	// If the database refused the dead letter or its event, a reduced one is written.
	LetterRefused, EventRefused error

	ReplaceAlias   bool   // remove another message's alias before the claim
	Claim          *Claim // check first whether the handler committed it
	ClaimCommitted bool   // it did: the dead letter takes that claim over
}

// Failures counts the failed attempts of a message.
type Failures struct {
	Attempts    int
	First, Last time.Time
	Tallies     string // the attempts by retry schedule, in their stored form
}

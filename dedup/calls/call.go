package calls

import (
	"time"

	"github.com/semel-go/semel/dedup"
)

// Call describes an external call in progress.
type Call struct {
	// Consumer, MessageID and Step identify the call. Message is the message id as
	// the producer wrote it, or MessageID as text if the producer wrote none.
	//
	// Derive keys from MessageID. Two messages can share Message: with the inbox's
	// Config.ID, or after the replay of a reused id.
	Consumer  string
	Message   string
	MessageID dedup.ID
	Step      string

	// Key is its idempotency key, the same for every attempt of a generation.
	// It is empty while [Options.Key] derives it.
	Key string

	// Generation starts at 1. It increases when the call is made again after the
	// provider or an operator reported that it was not done.
	Generation int

	// Attempt is the number of the latest attempt, or 0 before the first.
	Attempt int

	// SentFirst is the earliest time at which the provider may have seen a request
	// of this generation. It is zero if none was sent.
	SentFirst time.Time

	// Deadline is the latest time at which the last attempt can end.
	Deadline time.Time
}

// Point is a stage of [Ledger.Do] that is reported to [Config.Trace].
type Point string

// The points that a call passes.
const (
	// BeforeIntent: nothing is written yet.
	BeforeIntent Point = "before-intent"
	// AfterIntent: the intent, the record that the call is about to be made, is committed.
	AfterIntent Point = "after-intent"
	// BeforeAsk: [Options.WasItDone] is asked next.
	BeforeAsk Point = "before-ask"
	// BeforeCall: the call is made next.
	BeforeCall Point = "before-call"
	// AfterAnswer: the call has returned, with or without an error.
	AfterAnswer Point = "after-answer"
	// BeforeResult: the outcome is not recorded yet.
	BeforeResult Point = "before-result"
	// AfterResult: the outcome is committed.
	AfterResult Point = "after-result"
)

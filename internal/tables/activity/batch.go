package activity

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/semel-go/semel/internal/msgrow"
)

const (
	// maxMinutes is the number of minutes whose counts stay in memory while writes fail.
	maxMinutes = 24 * 60

	// maxNameBytes is one more than the longest name that package history searches for, so a truncated name
	// never matches a search.
	maxNameBytes = 1025

	maxErrorBytes = 1000

	// stepOverhead is the size in bytes of a step without its texts.
	stepOverhead = 200
)

// batch is the content of one write. Its JSON form is the parameter of queries/record.sql.
type batch struct {
	Counts []counts `json:"counts,omitempty"`
	Steps  []step   `json:"steps,omitempty"`
	Pauses []pause  `json:"pauses,omitempty"`

	// bytes is the estimated size of Steps.
	bytes int
}

// counts is a row of activity_figures: the counts of one minute.
type counts struct {
	Minute     time.Time `json:"minute"`
	Handled    int64     `json:"handled"`
	Duplicates int64     `json:"duplicates"`
	Dead       int64     `json:"dead"`
	Failed     int64     `json:"failed"`
	Unrecorded int64     `json:"unrecorded"` // the steps that got no row, for example because the buffer was full
}

// step is a row of activity_messages: a failed attempt or an outcome of one message.
type step struct {
	At      time.Time `json:"at"`
	ID      uuid.UUID `json:"message_id"`
	Attempt int       `json:"attempt"`
	Outcome string    `json:"outcome"`
	Text    string    `json:"message_text,omitempty"`
	Type    string    `json:"message_type,omitempty"`

	// Key is in hexadecimal.
	Key string `json:"key,omitempty"`

	CorrelationID string `json:"correlation_id,omitempty"`
	Error         string `json:"error,omitempty"`
}

func newStep(now time.Time, s Subject, outcome, cause string) step {
	m := s.Message
	return step{
		At: now, ID: s.ID, Attempt: s.Attempt, Outcome: outcome, Error: cause,
		Text: storable(m.ID, maxNameBytes), Type: storable(m.Type, maxNameBytes), CorrelationID: storable(m.CorrelationID, maxNameBytes),
		Key: hex.EncodeToString(m.Key[:min(len(m.Key), maxNameBytes)]),
	}
}

// errorText returns the text of err for a row, or "" for nil. It survives an Error method that panics,
// because fmt recovers.
func errorText(err error) string {
	if err == nil {
		return ""
	}
	return storable(fmt.Sprint(err), maxErrorBytes)
}

// storable returns a shortened copy of text that a text column accepts. It may split a character, unlike
// display.Cut, because a truncated name must not get shorter than maxNameBytes.
func storable(text string, limit int) string {
	return msgrow.MakeStorable(strings.Clone(text[:min(len(text), limit)]))
}

func (b *batch) add(s step) {
	b.Steps = append(b.Steps, s)
	b.bytes += stepOverhead + len(s.Text) + len(s.Type) + len(s.Key) + len(s.CorrelationID) + len(s.Error)
}

// countsAt returns the counts of the minute of now. The pointer is valid until the next call.
func (b *batch) countsAt(now time.Time) *counts {
	minute := now.Truncate(time.Minute)
	for i := range slices.Backward(b.Counts) {
		if b.Counts[i].Minute.Equal(minute) {
			return &b.Counts[i]
		}
	}
	if len(b.Counts) == maxMinutes {
		b.Counts = slices.Delete(b.Counts, 0, 1)
	}
	b.Counts = append(b.Counts, counts{Minute: minute})
	return &b.Counts[len(b.Counts)-1]
}

// dropSteps keeps only the counts, and adds the steps to them as unrecorded.
func (b *batch) dropSteps() {
	for _, s := range b.Steps {
		b.countsAt(s.At).Unrecorded++
	}
	b.Steps, b.bytes = nil, 0
}

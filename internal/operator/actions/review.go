package actions

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

const (
	// maxReviewed is the number of messages that a review reads. [Review.limit] names it.
	maxReviewed = 10_000

	// maxAlike bounds the warnings of one kind, because each message may name its calls differently.
	maxAlike = 5
)

// Review has the facts about some dead letters or stored messages from which the [Caution] of each action on
// them follows.
type Review struct {
	messages []reviewed
	total    int64 // also counts the messages that were not read
	isJob    bool  // the messages are chosen by a filter, so the operator has not seen each of them

	// hasReadCalls is false if the database role may not read the ledger.
	hasReadCalls bool
}

type reviewed struct {
	letter     int64 // 0 for a stored message
	consumer   string
	consumerID int32
	claimedAs  dedup.ID // the id under which the message makes its calls
	timer      string   // the message's id, if it is a timer

	reason   dlq.Reason // empty for a stored message
	redacted bool

	// unordered is set for a dead letter without a key, although its consumer keeps the order of each key.
	unordered bool

	reviewedCalls
}

// ReviewLetters reviews the dead letters with these ids.
func (s Store) ReviewLetters(ctx context.Context, db inboxstore.DB, ids ...int64) (Review, error) {
	messages, err := pgscan.All(ctx, db, func(row pgx.CollectableRow) (m reviewed, err error) {
		err = row.Scan(&m.letter, &m.consumer, &m.consumerID, &m.claimedAs, &m.timer, &m.reason, &m.redacted, &m.unordered)
		return m, err
	}, s.sql("review_letters"), ids, producers.Timer)
	if err != nil {
		return Review{}, fmt.Errorf("review dead letters: %w", err)
	}
	return s.withCalls(ctx, db, Review{messages: messages, total: int64(len(messages))})
}

// ReviewSelection reviews the dead letters of a job that has not started yet.
func (s Store) ReviewSelection(ctx context.Context, db inboxstore.DB, sel dlqjobs.Selection) (Review, error) {
	f := sel.Filter
	f.State, f.OldestFirst, f.Before, f.Limit = dlq.Open, true, sel.LastID+1, int(min(sel.Count, maxReviewed))
	ids, err := s.letters.IDs(ctx, db, f)
	if err != nil {
		return Review{}, err
	}
	r, err := s.ReviewLetters(ctx, db, ids...)
	r.isJob = true
	if len(ids) == maxReviewed {
		r.total = sel.Count
	}
	return r, err
}

// ReviewStored reviews stored messages, which may be timers.
func (s Store) ReviewStored(ctx context.Context, db inboxstore.DB, records ...inboxstore.Record) (Review, error) {
	r := Review{total: int64(len(records))}
	for i := range min(len(records), maxReviewed) {
		record := &records[i]
		m := reviewed{consumer: record.Consumer, consumerID: record.ConsumerID, claimedAs: record.MessageID}
		if record.Message.Origin.Transport == producers.Timer {
			m.timer = record.Message.ID
		}
		r.messages = append(r.messages, m)
	}
	return s.withCalls(ctx, db, r)
}

// ReviewRemoval reviews the stored messages of a job that has not started yet.
func (s Store) ReviewRemoval(ctx context.Context, db inboxstore.DB, removal *dlqjobs.Removal) (Review, error) {
	r, consumer := Review{total: removal.Count, isJob: true}, removal.Filter.Consumer
	for _, m := range removal.Messages[:min(len(removal.Messages), maxReviewed)] {
		r.messages = append(r.messages, reviewed{consumer: consumer, consumerID: dedup.ConsumerID(consumer), claimedAs: m.ID, timer: m.Timer})
	}
	return s.withCalls(ctx, db, r)
}

// BeforeResumeJob returns the warnings for the open letters that match a job's filter. The operator has
// confirmed the job at its start, so only a call that may take effect twice needs another confirmation.
func (s Store) BeforeResumeJob(ctx context.Context, db inboxstore.DB, job *dlqjobs.Job) (Caution, error) {
	caution, ok := map[dlqjobs.Action]func(Review) Caution{dlqjobs.Replay: Review.Replay, dlqjobs.Discard: Review.Drop}[job.Action]
	if !ok {
		return Caution{}, nil
	}
	sel, err := s.jobs.Select(ctx, db, job.Filter)
	if err != nil {
		return Caution{}, err
	}
	r, err := s.ReviewSelection(ctx, db, sel)
	return Caution{Warnings: caution(r).Warnings, Confirm: job.Action == dlqjobs.Replay && len(r.resends()) > 0}, err
}

// Replay returns the caution for a replay or a reopening.
func (r Review) Replay() Caution {
	// A message that was not checked may repeat a call too.
	repeats := slices.Concat(r.collect(repeatWarning), r.resends(), r.limit())
	unresolved := r.collect(func(m *reviewed) []string {
		if m.reason != dlq.CallUnknown {
			return nil // the next attempt repeats the call under its key
		}
		return forCalls("Resolve the call %.64q first. Until then a replay fails again.", m.unresolved)
	})
	return Caution{Warnings: slices.Concat(repeats, unresolved, r.collect(orderWarning)), Confirm: len(repeats) > 0}
}

// Edit returns the caution for replacing the payload of original, and replaying it. An edited message keeps
// its id, so it does not repeat its calls with the new payload.
func (r Review) Edit(original *handler.Message, payload []byte) Caution {
	c := r.BeforeEdit()
	if text := payloadWarning(original, payload); text != "" {
		c.Warnings, c.Confirm = append(c.Warnings, text), true
	}
	return c
}

// BeforeEdit returns the part of [Review.Edit] that does not depend on the new payload.
func (r Review) BeforeEdit() Caution {
	c := r.Replay()
	calls := r.collect(func(m *reviewed) []string {
		return append(
			forCalls("The call %.64q is already done, and is not repeated: the handler gets the new payload with the old response.", m.done),
			forCalls("The provider may have carried out the call %.64q with the old payload.", m.unknown)...)
	})
	return Caution{Warnings: append(c.Warnings, calls...), Confirm: c.Confirm || len(calls) > 0}
}

// Drop returns the caution for the discard of dead letters, or the removal of stored messages.
func (r Review) Drop() Caution {
	const stays = " Dropping the message does not undo that: cancel it at the provider, or record it yourself."
	calls := r.collect(func(m *reviewed) []string {
		return append(
			forCalls("The provider has already carried out the call %.64q."+stays, m.done),
			forCalls("The provider may have carried out the call %.64q."+stays, m.unknown)...)
	})
	final := r.collect(func(m *reviewed) []string {
		if m.redacted {
			return []string{"The payload was deleted, so the message cannot be reopened."}
		}
		return nil
	})
	return Caution{Warnings: slices.Concat(calls, r.collect(timerWarnings), final, r.limit()), Confirm: r.isJob}
}

// collect returns the distinct warnings of the messages. If there are several messages, each warning says
// how many it concerns.
func (r Review) collect(warningsOf func(*reviewed) []string) (texts []string) {
	counts := map[string]int{}
	for i := range r.messages {
		for _, text := range warningsOf(&r.messages[i]) {
			if counts[text] == 0 && len(texts) < maxAlike {
				texts = append(texts, text)
			}
			counts[text]++
		}
	}
	for i, text := range texts {
		if r.total > 1 {
			texts[i] += " (" + display.Count(counts[text], "message") + ")"
		}
	}
	if more := len(counts) - len(texts); more > 0 {
		texts = append(texts, "The same holds for "+display.Count(more, "other call")+".")
	}
	return texts
}

func (r Review) limit() []string {
	if r.total > maxReviewed {
		return []string{"Only the oldest 10,000 messages were checked for warnings."}
	}
	return nil
}

func forCalls(format string, steps []string) (texts []string) {
	for _, step := range steps {
		texts = append(texts, fmt.Sprintf(format, step))
	}
	return texts
}

func repeatWarning(m *reviewed) []string {
	switch {
	case m.reason == dlq.Mismatch:
		return []string{"A replay may repeat an effect. Other content with the same id came first, so ask the producer. If the first is right, discard."}
	case MayRepeat(m.reason):
		return []string{"A replay may repeat an effect. First find out whether the message was handled before."}
	}
	return nil
}

// orderWarning warns of a dead letter that has held no key, for example because inbox.Config.Key could not decode
// its payload.
func orderWarning(m *reviewed) []string {
	if !m.unordered {
		return nil
	}
	return []string{"The message has no key, so its order was not kept. Later messages about the same entity may have been handled already."}
}

// timerWarnings says how dropping a timer affects later timers, or the runs of a schedule.
func timerWarnings(m *reviewed) []string {
	switch name := producers.TimerName(m.timer); {
	case m.timer == "":
		return nil
	case name == producers.Clock: // the timer that starts the runs of a schedule
		return []string{
			"Dropping a schedule's timer does not skip its next run: within a minute, a process that has the schedule sets a new timer.",
			"It drops the record of its last period, so no run covers the time before the new timer was set.",
		}
	case name != "":
		return []string{"A named timer that is dropped cannot set its next timer. If it recurs, its series ends until your program sets that name again."}
	case producers.IsRunID(m.consumer, m.timer):
		return []string{"No later run of a schedule covers the period of a dropped run."}
	}
	return []string{"The timer's id stays in use, so your program gets an error if it sets a timer with this id again."}
}

package history

import (
	"context"
	"encoding/binary"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/semel-go/semel/dedup"
)

// A mismatch is a message that arrives with a known id and other content. Its dead letter and the decisions on
// that letter are stored under the known id. Its replay has a record, calls and activity under an id of its
// own. This file joins both parts into one trail, beside that of the first message.

// maxMismatches bounds the mismatches of a history. A producer that sends a constant id makes one of each message.
const maxMismatches = 100

// mismatchID returns the UUID under which the inbox runs a mismatch.
func mismatchID(reused dedup.ID, fingerprint int64) string {
	return dedup.HashID(reused[:], binary.BigEndian.AppendUint64(nil, uint64(fingerprint))).String()
}

// mismatchOf returns the trail that a dead letter of first's id describes.
func mismatchOf(first *trail, fingerprint int64) *trail {
	m := &trail{consumerID: first.consumerID, fingerprint: fingerprint, reusedID: first.claimedAs}
	m.Consumer, m.claimedAs = first.Consumer, mismatchID(dedup.ID(uuid.MustParse(first.claimedAs)), fingerprint)
	return m
}

// noteReusedID recognises the record of a mismatch by its id, which also works without the dead letter.
func (t *trail) noteReusedID() {
	for _, name := range t.names {
		if reused := dedup.MessageID(name); mismatchID(reused, t.fingerprint) == t.claimedAs {
			t.reusedID = reused.String()
		}
	}
}

// withFirstMessages adds the messages whose ids the mismatches among trails have reused.
func (f *finder) withFirstMessages(ctx context.Context, trails []*trail) ([]*trail, error) {
	var ids []string
	for _, t := range trails {
		if t.reusedID != "" && !slices.Contains(ids, t.reusedID) {
			ids = append(ids, t.reusedID)
		}
	}
	firsts, err := f.readMessages(ctx, ids, maxMessages)
	return append(trails, slices.DeleteFunc(firsts, func(t *trail) bool { return same(trails, t) != nil })...), err
}

// withMismatches adds the mismatches to trails. Each has only its dead letter so far, and gets its record and its
// inbox row here.
func (f *finder) withMismatches(ctx context.Context, trails, mismatches []*trail) ([]*trail, error) {
	if room := maxMismatches - f.mismatches; len(mismatches) > room {
		f.limit("More messages have reused an id with different content: at most %d are shown.", maxMismatches)
		isOpen := func(m *trail) bool { return m.Letters[0].State == "open" }
		open := slices.DeleteFunc(slices.Clone(mismatches), func(m *trail) bool { return !isOpen(m) })
		mismatches = append(slices.DeleteFunc(mismatches, isOpen), open...)[:room] // prefer those that may have had an effect
	}
	f.mismatches += len(mismatches)
	var ids []string
	for _, m := range mismatches {
		ids = append(ids, m.claimedAs)
	}
	slices.Sort(ids)
	ran, err := f.readMessages(ctx, slices.Compact(ids), len(ids)*len(f.consumers))
	if err != nil {
		return nil, err
	}
	for _, m := range mismatches {
		t := same(slices.Concat(f.found, trails), m)
		if t == nil {
			t = m
			if withRecord := same(ran, m); withRecord != nil {
				t = withRecord
			}
			trails = append(trails, t)
		}
		t.reusedID, t.fingerprint, t.Letters = m.reusedID, m.fingerprint, m.Letters
		t.learn(label{id: m.ID, messageType: m.Type, key: []byte(m.Key), correlationID: m.CorrelationID})
	}
	return trails, nil
}

// mismatchesOf returns the found messages that have reused the id of first.
func (f *finder) mismatchesOf(first *trail) (all []*trail) {
	for _, t := range f.found {
		if t.consumerID == first.consumerID && t.reusedID == first.claimedAs {
			all = append(all, t)
		}
	}
	return all
}

// distrustRecord corrects what a decision on a mismatch does to the record of the first message. To restart the
// retention, a replay or a discard overwrites the record's time. If the record was purged, it writes a new one,
// which stands for no handling.
func (t *trail) distrustRecord(mismatches []*trail) {
	for _, m := range mismatches {
		arrived, isDecided := m.processedAt, m.outcome != ""
		if len(m.Letters) > 0 {
			arrived, isDecided = m.Letters[0].CreatedAt, isDecided || m.Letters[0].State != "open"
		}
		if t.outcome == "superseded" && t.fingerprint == m.fingerprint {
			t.outcome = ""
		}
		isOverwritten := isDecided && !t.processedAt.Before(arrived)
		if isOverwritten && (t.reusedAt.IsZero() || arrived.Before(t.reusedAt)) {
			t.reusedAt = arrived
		}
	}
}

// handlingWithoutRecord returns the handling of a message whose record has lost its time. If a replay has handled
// the message, its dead letter has that time. Otherwise the step has none, and follows the message's attempts.
func (t *trail) handlingWithoutRecord() Step {
	step := Step{Kind: Handled, Detail: t.State}
	if len(t.Letters) > 0 {
		step.At = t.Letters[0].ResolvedAt
	}
	for _, s := range t.Steps {
		if s.Kind != Decision && s.Kind != Duplicate {
			step.near = s.At
		}
	}
	if step.near.IsZero() {
		step.near = t.reusedAt.Add(-time.Microsecond)
	}
	return step
}

package lostcommits

import (
	"fmt"
	"slices"
	"time"
)

// State says what an open [Loss] waits for. Commands print its values.
//
// A loss is usually a stretch of acknowledged messages whose commits a restore or a failover has undone.
// On Kafka it has a [Gap]: the offsets that consumers can go back to and read again.
type State string

// The states.
const (
	// Paused is a gap that awaits the decision whether to read it again. Its consumers take no messages.
	Paused State = "paused"

	// TopicInDoubt is like Paused, but no commit is lost. The topic has a new id, so it may have been recreated:
	// see [Loss.NewTopicID].
	TopicInDoubt State = "new_topic_id"

	// GoingBack is a gap that its consumers have not finished reading again.
	GoingBack State = "going_back"

	// Resend is the loss of a source that cannot go back, so the messages must be sent again. Its consumer
	// continues.
	Resend State = "resend"

	// Deleted is a gap that Kafka has deleted unread. Its consumer continues.
	Deleted State = "deleted"
)

// State returns the state of an open loss.
func (l Loss) State() State {
	switch {
	case l.Deleted:
		return Deleted
	case l.Gap == nil:
		return Resend
	case l.Decision == Undecided && l.NewTopicID:
		return TopicInDoubt
	case l.Decision == Undecided:
		return Paused
	}
	return GoingBack
}

// Left returns the number of offsets that are not read again yet. It bounds the number of
// lost messages, because some offsets hold duplicates or no record.
func (g Gap) Left() int64 { return max(g.To-max(g.From, g.Reached), 0) }

// Summary joins the open losses of one consumer that have the same state. Each partition
// and each process notes a loss of its own, but an operator sees one incident.
type Summary struct {
	Consumer string
	State    State

	// Since and Until cover all the losses.
	Since, Until time.Time

	// Left is the sum of [Gap.Left].
	Left int64

	// Gaps holds the gap of each loss that has one.
	Gaps []Gap
}

// Summarize joins open losses, in the order of their first appearance.
func Summarize(losses []Loss) []Summary {
	var all []Summary
	for _, l := range losses {
		i := slices.IndexFunc(all, func(s Summary) bool { return s.Consumer == l.Consumer && s.State == l.State() })
		if i < 0 {
			i = len(all)
			all = append(all, Summary{Consumer: l.Consumer, State: l.State(), Since: l.Since, Until: l.Until})
		}
		all[i].add(l)
	}
	return all
}

// Place names the first gap and counts the others. The summary must have a gap.
func (s *Summary) Place() string {
	g := s.Gaps[0]
	place := fmt.Sprintf("topic %s, partition %d, offsets %d-%d", g.Topic, g.Number, g.From, g.To-1)
	if len(s.Gaps) > 1 {
		place += fmt.Sprintf(" (the first of %d gaps)", len(s.Gaps))
	}
	return place
}

func (s *Summary) add(l Loss) {
	if l.Since.Before(s.Since) {
		s.Since = l.Since
	}
	if l.Until.After(s.Until) {
		s.Until = l.Until
	}
	if l.Gap != nil {
		s.Left += l.Gap.Left()
		s.Gaps = append(s.Gaps, *l.Gap)
	}
}

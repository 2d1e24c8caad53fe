package blame

import (
	"errors"
	"time"

	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/jitter"
)

// A failure is blameless if the event cannot have caused it: the publisher knows that the broker is
// down, or an encryption key is unavailable. Such a failure never spends an attempt. The only
// question is whether the outage affects all events of the type, or only a part, such as those of
// one partition.

// maxPartDelay limits the delay between the retries of an event that waits for a part of the broker.
const maxPartDelay = 10 * time.Second

// After maxBlameless blameless failures without a confirmation, the whole broker may be down. The
// relay then retries the events of a partial outage only one at a time.
const maxBlameless = 100

// partialOutage is shared by the events that wait for a part: a partition, a queue or an encryption key.
// Once the broker confirms one of them, the others are due at once.
type partialOutage struct{ isOver bool }

// decideBlameless returns [Grace] if other events still succeed, so that only this event's
// aggregate waits. Otherwise it returns [Doubt], which slows down the whole type.
//
// Attempts are numbered in order, with tickets. h.last is the ticket of the event's latest failure, and
// j.confirmed is the highest ticket that the broker has confirmed.
func (j *Judge) decideBlameless(h *History, f Failure, retries Retries, now time.Time) Verdict {
	isNew := h.last == 0 // The event has not failed before.

	// Other events succeed if the broker has confirmed one from the same batch, or one that was sent
	// after this attempt or the previous one. The publisher may also say that only a part is down.
	othersPass := f.OthersConfirmed || errors.Is(f.Err, relayhint.ErrPartial) || j.confirmed > f.Ticket || !isNew && j.passed(h)
	h.last = f.Ticket
	j.blameless++

	// An event that already waits for a part goes on waiting for it, unless all recent events have failed.
	if !othersPass && (h.part == nil || j.InOutage()) {
		h.part = nil
		j.doubt(h, isNew)
		return Verdict{Kind: Doubt, Outage: f.Err}
	}

	if j.part == nil {
		j.part = &partialOutage{}
	}

	// The flag suspect only says that the failure has spent no attempt. blamed counts the failures in a row
	// that the event has caused, and this failure ends that series.
	h.suspect, h.blamed, h.part = true, 0, j.part
	h.waits++
	h.due = now.Add(jitter.Draw(retries.Delay, min(retries.MaxDelay, maxPartDelay), h.waits))
	return Verdict{Kind: Grace}
}

package blame

import (
	"errors"
	"time"

	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/jitter"
)

// maxPartDelay limits the delay between the retries of an event that waits for a part of the broker.
const maxPartDelay = 10 * time.Second

// After maxBlameless blameless failures without a confirmation, the whole broker may be down.
// The events that wait for a part of it then get single trials.
const maxBlameless = 100

// partialOutage joins the events that wait for a partition, a queue or an encryption key. Once one
// of them is confirmed, the others need not await their delays.
type partialOutage struct{ isOver bool }

// decideBlameless judges a failure that never spends an attempt. It only decides whether the whole type must slow down.
func (j *Judge) decideBlameless(h *History, f Failure, retries Retries, now time.Time) Verdict {
	isNew := h.last == 0
	othersPass := f.OthersConfirmed || errors.Is(f.Err, relayhint.ErrPartial) || j.confirmed > f.Ticket || !isNew && j.passed(h)
	h.last = f.Ticket
	j.blameless++
	if !othersPass && (h.part == nil || j.InOutage()) {
		h.part = nil
		j.doubt(h, isNew)
		return Verdict{Kind: Doubt, Outage: f.Err}
	}
	if j.part == nil {
		j.part = &partialOutage{}
	}
	h.suspect, h.blamed, h.part = true, 0, j.part
	h.waits++
	h.due = now.Add(jitter.Draw(retries.Delay, min(retries.MaxDelay, maxPartDelay), h.waits))
	return Verdict{Kind: Grace}
}

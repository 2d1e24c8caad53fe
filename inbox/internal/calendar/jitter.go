package calendar

import (
	"math/rand/v2"
	"slices"
	"time"
)

// A schedule with jitter draws its time inside a window, such as a random minute between 02:00 and 03:00.
// After a run at 02:16 it may answer 02:37, and the cron job would run twice in that night.
// One answer cannot show that, but many can: some are in the same window, and the others in the next.
// So for such a schedule, [Calendar.next] takes many samples, and chooses one from the next window.

const (
	// samples is the number of answers that show a window.
	samples = 128

	// earliestSamples is the number of earliest answers that are never chosen, so that no run is at the very
	// start of its window. After a run at 02:00:05, all samples could lie between then and 03:00. [pastWindow]
	// would see only one window and take it for the next night's, so the job would run twice.
	earliestSamples = samples / 8
)

// draw replaces a single answer for a schedule that gives different answers for one argument. It returns a
// random answer for t. If t is inside a window, the answer lies in the next one.
func (c *Calendar) draw(t time.Time) (time.Time, error) {
	answers, err := c.sample(t)
	if err != nil {
		return time.Time{}, err
	}
	if past := pastWindow(t, answers); past.After(t) {
		answers, err = c.sample(past)
		if err != nil {
			return time.Time{}, err
		}
	}
	return answers[earliestSamples+rand.N(samples-earliestSamples)], nil
}

// sample returns many answers for t, in order.
func (c *Calendar) sample(t time.Time) (answers []time.Time, err error) {
	answers = make([]time.Time, samples)
	for i := range answers {
		answers[i], err = c.ask(t)
		if err != nil {
			return nil, err
		}
	}
	slices.SortFunc(answers, time.Time.Compare)
	return answers, nil
}

// pastWindow returns a time after the window that t is in, or else t. Answers are the samples for t.
func pastWindow(t time.Time, answers []time.Time) time.Time {
	earliest, latest := answers[0], answers[len(answers)-1]
	switch {
	case earliest.IsZero(): // the schedule ends
		return t
	case !earliest.After(t):
		// The schedule subtracts jitter from a fixed time, and t is still before that time. So the answers lie
		// in t's own window. The fixed time may be at the window's end, so a margin is added.
		return latest.Add(latest.Sub(earliest) / 4)
	}

	// The answers lie in two windows if a gap between them is more than half of the time from t to the latest
	// answer. The middle of that gap is past the first window.
	for i, answer := range answers[:len(answers)-1] {
		if gap := answers[i+1].Sub(answer); gap > latest.Sub(t)/2 {
			return answer.Add(gap / 2)
		}
	}
	return t
}

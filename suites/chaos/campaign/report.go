package campaign

import (
	"errors"
	"fmt"
	"io"

	"github.com/semel-go/semel/suites/chaos/wire"
)

// Result is the result of one group.
type Result struct {
	spec
	Tally
	Work Work

	// Kills counts the kills at the point.
	Kills int

	// Redelivered counts the copies that were delivered again.
	Redelivered int

	// Batches counts the transactions that committed several effects.
	Batches int

	// Shortcuts counts the duplicates that a read has proved, without a claim.
	Shortcuts int

	// Timers counts the timers that were set.
	Timers int

	// Err says why the run ended early.
	Err error

	// Calls and Effects are the provider's totals, for [wire.CallBrokers].
	Calls, Effects int
	Repeats        Repeats
	Cancellations  Cancellations

	// Revoked counts the requests that the provider has refused for their token.
	Revoked int
}

// err reports lost, doubled or reordered messages, or too few kills.
func (r Result) err() error {
	switch {
	case r.Lost+r.Doubled+r.Reordered > 0:
		return errors.Join(fmt.Errorf("%s on %s: lost %d, doubled %d, reordered %d", r.point, r.broker, r.Lost, r.Doubled, r.Reordered), r.Err)
	case r.Early > 0:
		return errors.Join(fmt.Errorf("%s on %s: %d timers ran early", r.point, r.broker, r.Early), r.Err)
	case r.Err != nil:
		return fmt.Errorf("%s on %s: %w", r.point, r.broker, r.Err)
	case r.Kills < r.kills:
		return fmt.Errorf("%s on %s: %d kills of %d", r.point, r.broker, r.Kills, r.kills)
	case r.broker.MakesCalls() && r.Calls <= r.Effects:
		return fmt.Errorf("%s on %s: %d calls for %d effects: nothing was called twice, and so nothing is proved", r.point, r.broker, r.Calls, r.Effects)
	}
	return nil
}

// Summary is the results of all groups.
type Summary struct {
	Results []Result
}

// Err returns nil if all groups passed.
func (s Summary) Err() error {
	var errs []error
	work, batches := map[wire.Broker]Work{}, map[wire.Broker]int{}
	for _, r := range s.Results {
		errs = append(errs, r.err())
		work[r.broker] = work[r.broker].plus(r.Work)
		if r.maxBatch > 1 {
			batches[r.broker] += r.Batches
		}
	}
	for broker, n := range batches {
		if n == 0 {
			errs = append(errs, fmt.Errorf("no batch committed on %s", broker))
		}
	}
	for broker, w := range work {
		errs = append(errs, w.err(broker))
	}
	return errors.Join(errs...)
}

// Total returns the sum over all groups.
func (s Summary) Total() (total Result) {
	for _, r := range s.Results {
		total.Work = total.Work.plus(r.Work)
		total.Kills += r.Kills
		total.Redelivered += r.Redelivered
		total.Batches += r.Batches
		total.Shortcuts += r.Shortcuts
		total.Lost += r.Lost
		total.Doubled += r.Doubled
		total.Reordered += r.Reordered
		total.Timers += r.Timers
		total.Early += r.Early
		total.Calls += r.Calls
		total.Effects += r.Effects
		total.Repeats.add(r.Repeats)
		total.Cancellations.LeftOut += r.Cancellations.LeftOut
		total.Cancellations.TooLate += r.Cancellations.TooLate
		total.Revoked += r.Revoked
	}
	return total
}

// Write writes a line for each point and broker, and a summary.
func (s Summary) Write(w io.Writer) {
	for _, r := range s.Results {
		fmt.Fprintf(w, "CHAOS point=%s broker=%s %s\n", r.point, r.broker, r.numbers())
	}
	fmt.Fprintf(w, "CHAOS %s\n", s.Total().numbers())
}

func (r Result) numbers() string {
	numbers := fmt.Sprintf("kills=%d redelivered=%d lost=%d doubled=%d reordered=%d", r.Kills, r.Redelivered, r.Lost, r.Doubled, r.Reordered)
	if r.maxBatch > 1 || r.Batches > 0 {
		numbers += fmt.Sprintf(" batches=%d", r.Batches)
	}
	if r.Shortcuts > 0 {
		numbers += fmt.Sprintf(" shortcuts=%d", r.Shortcuts)
	}
	if r.Timers > 0 {
		numbers += fmt.Sprintf(" timers=%d early=%d", r.Timers, r.Early)
	}
	if r.Calls > 0 {
		numbers += fmt.Sprintf(" calls=%d effects=%d", r.Calls, r.Effects) + r.Repeats.numbers() + r.settingsNumbers()
	}
	return numbers + r.Work.numbers()
}

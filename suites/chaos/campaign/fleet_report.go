package campaign

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/semel-go/semel/suites/chaos/wire"
)

// FleetResult is the result of [RunRelays].
type FleetResult struct {
	config FleetConfig
	Total  RelayCounts
	Points map[wire.Point]*RelayCounts
	Kills  map[wire.Point]int
	Work   Work

	// PIDs are the process ids of the first relays.
	PIDs []int

	// Notes describe the first violations.
	Notes []string

	// Err says why the run ended early.
	Err error

	// FromLog counts the events that the relays found through the log.
	FromLog int
}

// Failure reports lost, reordered, phantom and stray events, and points with
// too few kills. It returns nil if the campaign passed.
func (r FleetResult) Failure() error {
	errs := []error{r.Err, r.Work.err(r.config.Broker)}
	if t := r.Total; t.Lost+t.Reordered+t.Phantom+t.Stray > 0 {
		errs = append(errs, fmt.Errorf("relays on %s: lost %d, reordered %d, phantom %d, repeated without a kill %d", r.config.Broker, t.Lost, t.Reordered, t.Phantom, t.Stray))
	}
	if r.config.Replication && r.FromLog == 0 {
		errs = append(errs, errors.New("no relay followed the log"))
	}
	for _, at := range r.config.Points {
		if r.Err == nil && r.Kills[at] < r.config.Kills {
			errs = append(errs, fmt.Errorf("%s of a relay on %s: %d kills of %d", at, r.config.Broker, r.Kills[at], r.config.Kills))
		}
	}
	return errors.Join(errs...)
}

// Write writes one line per point, one with the process ids, and a summary.
func (r FleetResult) Write(w io.Writer) {
	for _, at := range r.config.Points {
		counts := r.Points[at]
		if counts == nil {
			counts = &RelayCounts{}
		}
		fmt.Fprintf(w, "CHAOS point=%s broker=%s relays=%d kills=%d %s\n", at, r.config.Broker, r.config.Relays, r.Kills[at], counts)
	}
	pids := strings.ReplaceAll(strings.Trim(fmt.Sprint(r.PIDs), "[]"), " ", ",")
	fmt.Fprintf(w, "CHAOS broker=%s relays=%d pids=%s\n", r.config.Broker, r.config.Relays, pids)
	kills := 0
	for _, n := range r.Kills {
		kills += n
	}
	numbers := r.Work.numbers()
	if r.config.Replication {
		numbers += fmt.Sprintf(" from_log=%d", r.FromLog)
	}
	fmt.Fprintf(w, "CHAOS broker=%s relays=%d kills=%d %s stray=%d%s\n", r.config.Broker, r.config.Relays, kills, &r.Total, r.Total.Stray, numbers)
}

// String formats the counts as key=value pairs.
func (c *RelayCounts) String() string {
	return fmt.Sprintf("events=%d repeats=%d lost=%d reordered=%d phantom=%d", c.Events, c.Repeats, c.Lost, c.Reordered, c.Phantom)
}

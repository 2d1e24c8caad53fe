package main

import (
	"fmt"
	"slices"
)

// minRatio is the fraction of the offered rate that counts as achieving it.
const minRatio = 0.98

// bottleneck explains why the achieved rate is below the offered rate, or
// returns "". It uses the writer's final stats and the CPU usage.
func (r result) bottleneck(writer childStats, shares []share, processors int) string {
	if float64(r.achieved()) >= minRatio*float64(r.offered) {
		return ""
	}
	text := fmt.Sprintf("%d of %d events a second: ", r.achieved(), r.offered)
	if r.writerBehind(writer) {
		text += fmt.Sprintf("the writer was behind, each of its connections in a transaction for %d %% of the time.", percent(writer.Busy, writer.Took))
		return text + describeCPU(shares, processors)
	}
	text += fmt.Sprintf("the relays were behind: they needed %.1f s for events written in %.1f s.", r.took.Seconds(), writer.Took.Seconds())
	if r.kills > 0 {
		return text + fmt.Sprintf(" One was killed, and its events waited for its lease of %s.", lease)
	}
	return text + describeCPU(shares, processors)
}

// writerBehind reports whether postings were dropped or booked late.
func (r result) writerBehind(writer childStats) bool {
	return float64(r.written) < minRatio*float64(r.offered)*r.length.Seconds() || minRatio*writer.Took.Seconds() > r.length.Seconds()
}

// describeCPU says whether the CPU is saturated and which component used the
// most.
func describeCPU(shares []share, processors int) string {
	if len(shares) == 0 {
		return ""
	}
	machine, parts := shares[0], shares[1:]
	if machine.percent < int64(90*processors) {
		return " The CPU was not saturated: the time went to locks, disk or network."
	}
	most := slices.MaxFunc(parts, func(a, b share) int { return int(a.percent - b.percent) })
	return fmt.Sprintf(" The CPU was saturated; the largest share, %d %% of one core, went to %s.", most.percent, most.name)
}

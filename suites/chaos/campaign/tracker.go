package campaign

// tracker follows every published copy through the children's reports. It is
// owned by its group's goroutine.
type tracker struct {
	// copies holds the state of each copy, by its number.
	copies []copyState

	// unsettled counts the copies that no child has settled yet.
	unsettled int

	// out holds the copies that each child has not answered yet.
	out map[*process]map[int]bool

	// leased counts the inbox messages that each child has leased.
	leased map[*process]int

	// again holds the unacknowledged copies of killed children, which must be settled again.
	again map[int]bool

	// redelivered counts the repeats by a source, and the inbox messages of killed workers.
	redelivered int

	// suspects counts the messages that were in flight at the kills of this round.
	suspects int
}

type copyState struct {
	deliveries int
	settled    bool
}

func newTracker() *tracker {
	return &tracker{out: map[*process]map[int]bool{}, leased: map[*process]int{}, again: map[int]bool{}}
}

// publish registers the next copy.
func (b *tracker) publish() (number int) {
	b.copies = append(b.copies, copyState{})
	b.unsettled++
	return len(b.copies) - 1
}

func (b *tracker) delivered(p *process, n int) {
	if b.out[p] == nil {
		b.out[p] = map[int]bool{}
	}
	b.out[p][n] = true
	b.copies[n].deliveries++
	if b.copies[n].deliveries > 1 {
		b.redelivered++
	}
}

func (b *tracker) settled(n int) {
	delete(b.again, n)
	if !b.copies[n].settled {
		b.copies[n].settled = true
		b.unsettled--
	}
}

// acked records that p acknowledged a copy. No redelivery is expected, even if
// p is killed: an inbox worker may hold a message that the source has
// acknowledged.
func (b *tracker) acked(p *process, n int) {
	delete(b.again, n)
	b.ended(p, n)
}

// ended records that p acknowledged, returned or refused the copy.
func (b *tracker) ended(p *process, n int) { delete(b.out[p], n) }

// held records that p, about to be killed, holds a copy. An unacknowledged copy
// must be settled again. Call held before the kill, because the redelivery can
// be reported before the exit of p.
func (b *tracker) held(p *process, n int) {
	if b.out[p][n] {
		b.again[n] = true
	}
}

// died releases all copies of p. The progress of those that were not held is
// unknown. Its leased inbox messages count as redelivered.
func (b *tracker) died(p *process) {
	b.suspects += len(b.out[p]) + b.leased[p]
	b.redelivered += b.leased[p]
	delete(b.out, p)
	delete(b.leased, p)
}

// idle reports whether every copy is settled, including the expected
// redeliveries.
func (b *tracker) idle() bool {
	for _, out := range b.out {
		if len(out) > 0 {
			return false
		}
	}
	return b.unsettled == 0 && len(b.again) == 0
}

// inFlight returns the number of unanswered deliveries.
func (b *tracker) inFlight() (n int) {
	for _, out := range b.out {
		n += len(out)
	}
	return n
}

package campaign

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit/provider"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// callKind returns the type of message n, and how the provider treats its repeats.
// Each wave ends with one message for each repeat fault. In every second wave, the
// caller can ask the provider about these messages.
func callKind(n int) (kind string, onRepeat provider.Fault) {
	faults := provider.RepeatFaults()
	switch i := n%callWave - (callWave - len(faults)); {
	case i < 0:
		kinds := []string{wire.Keyed, wire.Asked, wire.AskedFirst, wire.Asked}
		return kinds[n%len(kinds)], ""
	case n/callWave%2 == 0:
		return wire.Keyed, faults[i]
	default:
		return wire.KeyedAsked, faults[i]
	}
}

// needsOperator reports whether the caller has no way to learn the outcome of message n.
func needsOperator(n int) bool {
	kind, onRepeat := callKind(n)
	return kind == wire.Keyed && onRepeat != ""
}

// replayUnchecked replays all dead letters without checking the provider, after
// the short-lived keys have expired. A ledger that misread an answer makes a
// second invoice here.
func (g *clients) replayUnchecked(ctx context.Context) error {
	select {
	case <-time.After(provider.ShortKeyTTL):
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	letters, err := dlq.NewStore(g.store.name).List(ctx, g.store.pool, dlq.Filter{Limit: len(g.sent)})
	if err != nil {
		return err
	}
	for _, letter := range letters {
		if err := inboxstore.New(g.store.name).Replay(ctx, g.store.pool, letter.ID, "chaos"); err != nil {
			return err
		}
	}
	return g.processes.await(ctx, "settle the replays", func() (bool, error) { return g.settled(ctx) })
}

// Repeats counts the messages that met each of [provider.RepeatFaults], and the messages
// that wait for an operator.
type Repeats struct {
	Met     map[provider.Fault]int
	Unknown int
}

// countRepeats reads the provider's ledger. A forgotten key leaves no entry, because a
// correct caller never sends it again: it counts if its invoice was made.
func countRepeats(sent int, entries []provider.Entry, dead []deadLetter) Repeats {
	made, refused := map[string]bool{}, map[string]bool{}
	for _, e := range entries {
		switch e.Kind {
		case provider.Made:
			made[e.Number] = true
		case provider.Refused:
			refused[e.Number] = true
		}
	}
	r := Repeats{Met: map[provider.Fault]int{}}
	for n := range sent {
		if _, fault := callKind(n); refused[numberOf(n)] || fault == provider.ForgetKey && made[numberOf(n)] {
			r.Met[fault]++
		}
	}
	for _, letter := range dead {
		if letter.Reason == string(dlq.CallUnknown) {
			r.Unknown++
		}
	}
	return r
}

// err names a fault that no message met.
func (r *Repeats) err() error {
	for _, fault := range provider.RepeatFaults() {
		if r.Met[fault] == 0 {
			return fmt.Errorf("no message met the fault %s", fault)
		}
	}
	return nil
}

func (r *Repeats) add(other Repeats) {
	r.Unknown += other.Unknown
	for fault, n := range other.Met {
		if r.Met == nil {
			r.Met = map[provider.Fault]int{}
		}
		r.Met[fault] += n
	}
}

func (r *Repeats) numbers() string {
	if r.Met == nil {
		return ""
	}
	var b strings.Builder
	for _, fault := range provider.RepeatFaults() {
		fmt.Fprintf(&b, " %s=%d", strings.ReplaceAll(string(fault), "-", "_"), r.Met[fault])
	}
	fmt.Fprintf(&b, " call_unknown=%d", r.Unknown)
	return b.String()
}

package inbox

import (
	"cmp"
	"fmt"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/control"
)

// If [Config.Ordering] is unset, a semel.Service chooses Strict where that is clearly right. Every other inbox
// gets BestEffort. This file refuses that default where it would lose the order of the process's source.
// A process without a source adopts the ordering of the consumer's other processes: see [orderAdopter].

// withDefaultOrdering returns the Config with the process's own ordering, and reports whether that is a
// default. Serial counts as the user's choice.
func (c Config) withDefaultOrdering() (_ Config, isDefault bool) {
	if c.Ordering != 0 {
		return c, false
	}
	c.Ordering = BestEffort
	return c, !c.Serial
}

// noteDefaultOrdering records that a semel.Service has chosen the ordering. The user has not asked for an
// order then, so messages without a key are no reason for a warning.
func (in *Inbox) noteDefaultOrdering() {
	in.isDefaultOrdering = true
	in.reporter.needsKeys = false
}

func (in *Inbox) isDefaultBestEffort() bool {
	return in.isDefaultOrdering && in.cfg.Ordering == BestEffort
}

// checkDefaultOrdering refuses a source that keeps an order which the default would lose. A source in memory
// passes, because it only stands for another one in a test.
func (in *Inbox) checkDefaultOrdering(src handler.Source) error {
	if !in.isDefaultBestEffort() || !control.KeepsOrder(src) || control.FactsOf(src).InMemory {
		return nil
	}
	why := control.WhyNotStrict(src, in.cfg.Key != nil, in.cfg.TxOptions.IsoLevel)
	return noDefaultOrdering(cmp.Or(why, "the consumer runs without a semel.Service"))
}

// checkHiddenOrder refuses a wrapper from which the default was chosen wrongly. Only the running source can tell.
func (in *Inbox) checkHiddenOrder(wrapper, src handler.Source) error {
	switch {
	case !in.isDefaultOrdering || !control.KeepsOrder(src):
		return nil
	case !control.KeepsOrder(wrapper):
		return noDefaultOrdering(fmt.Sprintf("the wrapper %T hides that order (let it embed %T)", wrapper, src))
	case control.WhyNotStrict(src, false, "") != "":
		return noDefaultOrdering(fmt.Sprintf("the wrapper %T hides that it reads several topics", wrapper))
	}
	return nil
}

func noDefaultOrdering(why string) error {
	return control.Refusal(fmt.Errorf("the source keeps the order of each key, and Config.Ordering has no default, because %s: "+
		"set it to inbox.Strict if later messages of a key must wait for a failed one, or to inbox.BestEffort if they may overtake it", why))
}

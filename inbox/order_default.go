package inbox

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// If [Config.Ordering] is unset, a semel.Service chooses Strict where that is clearly right. Every other inbox
// gets BestEffort. This file refuses that default where it would lose an order: that of the process's own
// source, or that which the consumer's other processes keep.

// withDefaultOrdering returns the Config with the ordering that is in force, and reports whether that is a
// default. Serial counts as the user's choice.
func (c Config) withDefaultOrdering() (_ Config, isDefault bool) {
	switch c.Ordering {
	case control.DefaultStrict:
		c.Ordering = Strict
		return c, true
	case 0:
		c.Ordering = BestEffort
		return c, !c.Serial
	}
	return c, false
}

func (in *Inbox) isDefaultBestEffort() bool {
	return in.isDefaultOrdering && in.cfg.Ordering == BestEffort
}

// checkDefaultOrdering refuses a source that keeps an order which the default would lose. A source in memory
// passes, because it only stands for another one in a test.
func (in *Inbox) checkDefaultOrdering(src handler.Source) error {
	if !in.isDefaultBestEffort() || !control.KeepsOrder(src) || control.IsInMemory(src) {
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

// followsOthers reports whether the process has neither an ordering nor a source of its own. It must then
// not undo a stricter ordering of the consumer's other processes.
func (in *Inbox) followsOthers() bool { return in.isDefaultBestEffort() && !in.hasSource.Load() }

// stricterOrdering returns the Go name of the consumer's recorded ordering, if this process would undo it.
// Otherwise it returns "", also if the role may not read that record.
func (in *Inbox) stricterOrdering(ctx context.Context, db dedup.DB) (string, error) {
	if !in.followsOthers() {
		return "", nil
	}
	var recorded string
	err := db.QueryRow(ctx, in.tables.sql("recorded_ordering"), dedup.ConsumerID(in.consumer)).Scan(&recorded)
	switch {
	case err != nil && !sqlstate.Is(err, sqlstate.Forbidden):
		return "", fmt.Errorf("read the consumer's ordering: %w", in.startup.Explain(err))
	case recorded == Strict.String():
		return "inbox.Strict", nil
	case recorded == ViaInbox.String():
		return "inbox.ViaInbox", nil
	}
	return "", nil
}

// checkRecordedOrdering is the start check of a process that [Inbox.followsOthers].
func (in *Inbox) checkRecordedOrdering(ctx context.Context, db dedup.DB) error {
	stricter, err := in.stricterOrdering(ctx, db)
	if stricter == "" {
		return err
	}
	return control.Refusal(fmt.Errorf("the consumer last started with the ordering %[1]s, and this process has neither a source nor Config.Ordering: "+
		"set that to %[1]s, or to inbox.BestEffort in all processes if later messages of a key may overtake a failed one", stricter))
}

// mayEndOrder reports whether the poller may free the messages that wait behind their key. It makes the check
// of the start again, because a process with a stricter ordering may have started since.
func (in *Inbox) mayEndOrder(ctx context.Context) bool {
	stricter, err := in.stricterOrdering(ctx, in.watched)
	if stricter != "" {
		in.log().ErrorContext(ctx, "another process of this consumer uses a stricter Ordering: this process may handle messages of a key out of order",
			slog.String("todo", "set Config.Ordering to "+stricter+" in this process"))
	}
	return err == nil && stricter == ""
}

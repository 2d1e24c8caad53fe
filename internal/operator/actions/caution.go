package actions

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/outboxstore"
)

// Caution has the facts that an operator must read before an action. The command and the console only show
// it, and add no warning of their own. The actions on messages get theirs from a [Review].
type Caution struct {
	// Warnings are whole sentences. They may quote a user's text, but never a payload.
	Warnings []string

	// Confirm is set if one click must not be enough. The console then asks for a tick or a typed number, and
	// the command's preview says that -yes is that confirmation.
	Confirm bool
}

// Version changes with the warnings, so that a confirmation covers only those that the operator has seen.
func (c Caution) Version() string {
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(strings.Join(c.Warnings, "\n"))))
}

func warning(text string) Caution { return Caution{Warnings: []string{text}} }

// BeforeRetryEvents returns the caution for [Store.RetryEvent]. The database does not know the relay's
// policy, and the later events may be deleted, so the warning can only name the condition.
func BeforeRetryEvents(events ...outboxstore.Record) Caution {
	if slices.ContainsFunc(events, func(e outboxstore.Record) bool { return e.State == outboxstore.StateQuarantined }) {
		return warning("If the relay has Quarantine: Continue, a retried event arrives out of order, after the later events of its aggregate.")
	}
	return Caution{}
}

// BeforeDiscardEvents returns the caution for [Store.DiscardEvent].
func BeforeDiscardEvents(...outboxstore.Record) Caution {
	return warning("The discard of an event cannot be undone.")
}

// BeforeRunGroup returns the caution for running a group of retrying messages now.
func BeforeRunGroup() Caution {
	return warning("Fix the cause first: each failure counts as an attempt.")
}

// BeforeRetire returns the caution for [Store.Retire], from the number of the consumer's stored messages and
// of its timers that are not due yet.
func BeforeRetire(stored, scheduled int64) Caution {
	if stored+scheduled == 0 {
		return Caution{}
	}
	return warning("No process will handle its " + display.Count(stored+scheduled, "stored message") + `, timers included. Once due, they are reported as an issue. To drop them, run "semel inbox remove -all -timers" with -consumer.`)
}

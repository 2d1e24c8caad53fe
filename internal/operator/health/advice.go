package health

import (
	"slices"
	"strconv"
	"strings"

	"github.com/semel-go/semel/internal/display"
)

// This file has the one table of advice. The console, semel status, semel check and semel doctor all show
// its sentences, and the alerts refer to semel check.

// situation selects among the rows of a kind.
type situation int

const (
	usual situation = iota
	halted
	pausedByOperator
	topicInDoubt
	behindLetter
	behindCall
	stillRejected
	notStored
	stillRetrying
	allFailing
	serial
	noProcess
	retired
	brokerDown
	conflicting
	accountDown
	accountsDown
	soleMessage
	ofEndpoint
	noKeys
	forbidden
)

// advice is a row of the table. In its text, backquotes enclose a command, and # stands for
// [Concern.number]. In a command, NAME stands for the consumer, and TOPIC for the topic of a loss.
type advice struct {
	kind      Kind
	situation situation
	text      string
}

// adviceTable has a row with the situation usual for each kind.
func adviceTable() []advice {
	const (
		resume     = "once the reason no longer applies, run `semel consumer resume NAME`"
		restart    = "fix the cause, then start or resume the consumer; until then, its messages keep waiting"
		addWorkers = "add workers or processes, or find out why the handler is slow"
		grant      = "fix the error; for a missing privilege, apply the output of `semel migrate grants`"
		unblock    = "read the error with `semel dlq show #`, then replay or discard that dead letter"
		removeSole = "check the provider; if it works and only this message fails, use `semel inbox remove -seq #`, and the later messages of its key continue"
	)
	return []advice{
		{LostCommits, usual, "review the output of `semel recover`, then add -yes to reprocess the records"},
		{LostCommits, topicInDoubt, "if the topic was recreated, run `semel recover -topic TOPIC -yes`; if it has kept its records, run `semel recover -topic TOPIC -accept`"},
		{Resend, usual, "resend the messages from that time range, then run `semel recover -accept -consumer NAME`"},
		{GoingBack, usual, "keep the consumer running; `semel recover` shows its progress"},
		{GoingBack, pausedByOperator, resume},
		{GoingBack, noProcess, "start the consumer; `semel recover` shows its progress"},
		{Deleted, usual, "resend the records that `semel recover` lists, then run `semel recover -accept -consumer NAME`"},

		{BlockedKeys, usual, "read the error with `semel inbox show -seq #` and fix the cause, then use `semel inbox run-now`"},
		{BlockedKeys, behindLetter, unblock},
		{BlockedKeys, behindCall, unblock + "; if its reason is call_unknown, first use `semel calls resolve`"},
		{DeadLetters, usual, "read the causes in `semel dlq groups` and fix them, then use `semel dlq replay` or `semel dlq discard`"},
		{DeadLetters, stillRejected, "give the consumer valid credentials, then use `semel dlq replay`"},
		{UnknownCalls, usual, "look up each idempotency key from `semel calls list` at the provider, then run `semel calls resolve`"},
		{Failing, usual, "read the errors in `semel inbox list`; fix the cause or roll the deploy back, then use `semel inbox run-now`"},
		{Failing, notStored, "fix the cause or roll the deploy back; the consumer's log has all errors"},
		{Failing, stillRetrying, "wait for the next attempt; `semel inbox list` shows the errors"},
		{Failing, allFailing, "read the errors in `semel inbox list` or in the log; if they began with a deploy, roll it back"},
		{Failing, serial, "fix the cause, or make the handler return handler.Permanent for this message; a restart retries it at once"},
		{Failing, halted, restart},

		{NoWorker, usual, addWorkers + "; `semel inbox status` shows the progress"},
		{NoWorker, noProcess, "start a process that calls Run or Work; `semel inbox status` shows the progress"},
		{NoWorker, retired, "if it was renamed, restore this name; if its work is not needed, run `semel inbox remove -all -timers -consumer NAME`"},
		{Lagging, usual, addWorkers},
		{Stopped, usual, "start it under this name; if it was removed, or now runs with ActivityOff, run `semel consumer retire NAME`"},
		{Paused, usual, resume},
		{SourceRefused, usual, "do what the error says, then restart the process"},

		{Outage, usual, "check that dependency; the consumer resumes automatically, and the outage does not count as an attempt"},
		{Outage, brokerDown, "read the error: a topic or queue may be mistyped or missing, or the broker may be down; the outage does not count as an attempt"},
		{Outage, accountDown, "check that dependency; the messages resume automatically, and waiting does not count as an attempt"},
		{Outage, accountsDown, "check those dependencies, which `semel inbox accounts` lists; waiting does not count as an attempt"},
		{Outage, soleMessage, removeSole},
		{Outage, halted, restart},
		{Rejected, usual, "give the consumer valid credentials; the waiting messages then continue"},
		{Rejected, halted, restart},
		{Held, usual, "`semel inbox accounts` shows whether this backlog is growing; if so, check that account at its provider, or ask for a higher rate limit; waiting does not count as an attempt"},
		{Held, soleMessage, removeSole},
		{Held, halted, restart},
		{SharedBreaker, usual, "raise httpbreaker.Config.MaxBreakers above the number of accounts that are rate limited or unavailable at once"},
		{Stalled, usual, "check its log: the database is reachable, but transactions are not completing"},
		{TooOld, usual, "check whether its position in the broker was reset; restore the position, then restart the consumer"},
		{DiskFull, usual, "free or add space, before the waiting messages use up their attempts"},

		{Duplicates, usual, "if these duplicates are unexpected, find out why the producer is sending them"},
		{Untyped, usual, "pause the consumer, because skipped messages are not retried; then set the type in the producer, or in a middleware before the Mux"},
		{NoEffect, usual, "compare the producer's types, ids and versions with the consumer's code; if a type is skipped on purpose, give it a route to handler.Skip"},
		{NoEffect, ofEndpoint, "compare the events that the provider sends with the endpoint's Types, RequireLive and StripeSandbox, then ask the provider to resend the dropped ones"},
		{Refused, usual, "if the provider lists failed deliveries, check the endpoint's secret, limits, proxy and log, then ask the provider to resend them"},
		{Unordered, usual, "fix the cause, then check the effects that depend on the order"},
		{Unordered, noKeys, "make the producer send a key, as the Kafka record's key or the header message-key, or set inbox.Config.Key; if their order does not matter, use BestEffort ordering"},
		{Unwatched, usual, grant},
		{Unscheduled, usual, grant},

		{NoRelay, usual, "start a relay; if Debezium publishes this outbox, do not start one, and mark its events as published"},
		{NoBroker, usual, "read the error: a topic, exchange or queue may be mistyped, missing or full, or the broker may be down; after the fix, the relay publishes the pending events in order"},
		{NoBroker, conflicting, "make the publisher's Declare match the exchange or queue that the error names, or delete that one if it is unused; the relay then publishes the pending events in order"},
		{FailingEvents, usual, "read the errors in `semel outbox list -state waiting` and fix the cause; the relay keeps trying"},
		{StoppedEvents, usual, "fix the cause of their failed events, then retry or discard those; or raise the relay's MaxBlocked (-max-blocked)"},
		{LateEvents, usual, "read the relay's log, and look for shards without an owner in `semel outbox status`"},
		{Quarantine, usual, "read the errors in `semel outbox list -quarantined`, then use `semel outbox retry` or `semel outbox discard`"},
		{WrongDestination, usual, "if this database is a copy of production, see \"A copy for staging\" in docs/operating/failover.md; " +
			"otherwise correct the relay's destination, or remove the relay; if its destination is the right one, allow it with `semel outbox move`, and the relay resumes"},

		{OldSnapshot, usual, "let it finish if it is a backup, and otherwise end it; until then, the tables keep growing"},
		{Wraparound, usual, "end old transactions and drop unused replication slots, then run VACUUM in that database"},
		{Unreadable, usual, "check that the database is reachable, and that no transaction is locking its tables"},
		{Unreadable, forbidden, "give this role the operator's privileges from `semel migrate grants`"},
	}
}

// Kinds returns all kinds.
func Kinds() (kinds []Kind) {
	for _, row := range adviceTable() {
		if row.situation == usual {
			kinds = append(kinds, row.kind)
		}
	}
	return kinds
}

// Advice says what an operator should do about the concern.
func (c *Concern) Advice() (s Sentence) {
	table := adviceTable()
	i := slices.IndexFunc(table, func(row advice) bool { return row.kind == c.Kind && row.situation == c.situation })
	if i < 0 {
		return nil
	}
	for n, text := range strings.Split(strings.ReplaceAll(table[i].text, "#", strconv.FormatInt(c.number, 10)), "`") {
		if n%2 == 1 {
			s = append(s, Command(c.withNames(text)))
		} else {
			s = append(s, text)
		}
	}
	return s
}

// withNames puts the names of the concern into a command, so that an operator can copy it.
func (c *Concern) withNames(command string) string {
	var names []string
	if c.Consumer != "" {
		names = append(names, "NAME", display.ShellWord(c.Consumer))
	}
	if c.Loss != nil && len(c.Loss.Gaps) > 0 {
		names = append(names, "TOPIC", display.ShellWord(c.Loss.Gaps[0].Topic))
	}
	return strings.NewReplacer(names...).Replace(command)
}

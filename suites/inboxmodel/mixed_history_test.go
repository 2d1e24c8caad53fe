package inboxmodel_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/semel-go/semel/inbox"
)

// history is one run of the mixed test, as plain data. Any part of it can be
// removed, and the rest can still be played.
type history struct {
	// Settings holds the settings of the first processes.
	Settings features
	Steps    []step
}

// feature is something that a seed switches on or leaves off.
type feature string

// features is a set, in a stable order.
type features []feature

func (fs features) has(f feature) bool { return slices.Contains(fs, f) }

func (fs features) without(f feature) features {
	return slices.DeleteFunc(slices.Clone(fs), func(other feature) bool { return other == f })
}

// Settings of a process. A restart may change them. A new setting of the engine is
// added here, to processSettings, and to consumer.config.
const (
	strict       feature = "Strict"
	viaInbox     feature = "ViaInbox"
	serial       feature = "Serial"
	batches      feature = "MaxBatch"
	setBased     feature = "handler.Batch"
	queued       feature = "handler.Queued"
	databaseSQL  feature = "sqltx"
	ledger       feature = "ledger"
	prepared     feature = "handler.Prepared"
	gate         feature = "gate"
	shadow       feature = "Shadow"
	letterRoute  feature = "DeadLetterRoute"
	naturalIDs   feature = "Config.ID"
	neverPauses  feature = "source without Pause"
	allActivity  feature = "ActivityAll"
	oneWorker    feature = "one worker"
	smallWindows feature = "small windows"
	serializable feature = "serializable"
	manyWorkers  feature = "ManyWorkers" // more than connections, with one request at a time for each account
	heldInMemory feature = "HeldInMemory"
)

// The ways in which a process's own loop passes messages on. A process without any calls Run.
const (
	byProcess      feature = "Process"
	byProcessBatch feature = "ProcessBatch"
	byStore        feature = "Store"
	byStoreTx      feature = "StoreTx"
	byStoreAll     feature = "StoreAll"
)

// Settings of the whole service. They never change, because a process without the
// codec could not read stored payloads, and one without the guard records no versions.
const (
	codec        feature = "Codec"
	versionGuard feature = "VersionGuard"
	derivedKeys  feature = "Config.Key"
	twoProcesses feature = "two processes"
	autoRecover  feature = "Kafka with AutoRecover"
	rateLimits   feature = "rate limits"
)

// shortcut makes all processes read before they claim. Otherwise only a run of duplicates does that.
const shortcut feature = "shortcut"

// hangUps makes some calls of Store lose their context just after their first write.
const hangUps feature = "callers that hang up"

// Kinds of messages.
const (
	withoutID feature = "without an id"
	twoIDs    feature = "two ids"
	reusedIDs feature = "reused ids"
	positions feature = "positions"
	nearLimit feature = "near the delivery limit"
	failing   feature = "failing"
	slow      feature = "slow"
	floods    feature = "floods"
	skipped   feature = "skipped"
	invalid   feature = "invalid"
)

// Steps. Every history sends messages and waits.
const (
	send      feature = "send"
	settle    feature = "settle"
	resend    feature = "resend"
	redeliver feature = "redeliver"
	fix       feature = "fix"

	replay     feature = "replay"
	replayHere feature = "replay in the service"
	replayJob  feature = "replay by a job"
	discard    feature = "discard"
	discardJob feature = "discard by a job"
	reopen     feature = "reopen"
	remove     feature = "remove"
	edit       feature = "edit"
	importIDs  feature = "import"
	passDays   feature = "pass days and purge"
	pause      feature = "pause"
	resume     feature = "resume"

	setTimer    feature = "set a timer"
	moveTimer   feature = "move a timer"
	cancelTimer feature = "cancel a timer"

	databaseAway feature = "database away"
	tableLocked  feature = "records locked"
	providerAway feature = "provider away"
	limitAccount feature = "limit an account"
	crash        feature = "crash"
	restart      feature = "restart"
	reconfigure  feature = "restart with other settings"

	backUp           feature = "back up"
	restore          feature = "restore"
	restoreAndDeploy feature = "restore and deploy"
	rewriteRecords   feature = "VACUUM FULL"
)

// step is one event in a history. Do says which of the other fields it uses.
type step struct {
	Do feature

	// After delays the step until the service has taken or handled so many more messages, or is idle.
	// So a step meets work in progress, on a fast machine and on a slow one.
	After int `json:",omitempty"`

	// Messages holds the messages to send or to import.
	Messages []sent `json:",omitempty"`

	// Pick selects among the messages, letters or processes that exist, modulo their number.
	Pick int `json:",omitempty"`

	// All selects every message or letter instead.
	All bool `json:",omitempty"`

	// Days and For are the days that pass, and the length of an outage.
	// A restore waits at most For, until all messages are acknowledged. A timer is due after their sum.
	Days int           `json:",omitempty"`
	For  time.Duration `json:",omitempty"`

	// An outage of the database occurs Times times, each after so many Writes of the process.
	// A limited account refuses Times requests, and a broken login fails Times times.
	Times  int `json:",omitempty"`
	Writes int `json:",omitempty"`

	// Named gives a new timer a name instead of an id. Key is the key of a new or moved timer.
	Named bool   `json:",omitempty"`
	Key   string `json:",omitempty"`

	// Via is the way in for the messages of a history with a checker of progress. A backlog has Times
	// messages for each of its Keys, and the users' transactions have Times callers.
	Via  feature  `json:",omitempty"`
	Keys []string `json:",omitempty"`

	// At delays a crash until that event.
	At inbox.EventKind `json:",omitempty"`

	// Settings holds the settings of the process after its restart.
	Settings features `json:",omitempty"`
}

// sent is one message of the producer. The checker counts effects by its name, which
// travels in a header that the engine does not interpret.
type sent struct {
	Name, ID, AliasID, Type, Key, Body string
	Version                            int64

	// HasPosition gives it a position and a broker time, as Kafka does.
	HasPosition bool
	NearLimit   bool

	// SetsTimer makes its handler set a timer. With NamesTimer, that has a name and the message's key.
	SetsTimer, NamesTimer bool `json:",omitempty"`

	// Unwanted is skipped or invalid for a message that must have no effect and make no call.
	Unwanted feature `json:",omitempty"`

	// Calls lists what the transaction of its request asks of Semel, and HandlerCalls what its handler does.
	// The handler stores for the key Partner. Only histories with a checker of progress have these.
	Calls, HandlerCalls features `json:",omitempty"`
	Partner             string   `json:",omitempty"`

	// Its handler fails Failures times, or until it is fixed if Persistent is set.
	Failures   int
	Persistent failureMode
	Way        string
	Takes      time.Duration
}

// anonymous reports whether only Config.ID could recognise a copy.
func (m sent) anonymous() bool { return m.ID == "" && !m.HasPosition }

func (m sent) sameContent(other sent) bool { return m.Type == other.Type && m.Body == other.Body }

func (h history) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "settings: %q\n", h.Settings)
	for i, s := range h.Steps {
		fmt.Fprintf(&b, "%2d. %s\n", i+1, s)
	}
	return b.String()
}

func (s step) String() string {
	var b strings.Builder
	b.WriteString(string(s.Do))
	describe(&b, "after", s.After)
	describe(&b, "pick", s.Pick)
	describe(&b, "all", s.All)
	describe(&b, "days", s.Days)
	describe(&b, "named", s.Named)
	describe(&b, "key", s.Key)
	describe(&b, "keys", strings.Join(s.Keys, ","))
	describe(&b, "via", s.Via)
	describe(&b, "for", s.For)
	describe(&b, "times", s.Times)
	describe(&b, "after_writes", s.Writes)
	describe(&b, "at", s.At)
	if s.Do == reconfigure {
		fmt.Fprintf(&b, ": %q", s.Settings)
	}
	for _, m := range s.Messages {
		fmt.Fprintf(&b, "\n      %s", m)
	}
	return b.String()
}

func (m sent) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: id=%q type=%s body=%s", m.Name, m.ID, m.Type, m.Body)
	describe(&b, "alias", m.AliasID)
	describe(&b, "key", m.Key)
	describe(&b, "version", m.Version)
	describe(&b, "position", m.HasPosition)
	describe(&b, "near_limit", m.NearLimit)
	describe(&b, "sets_timer", m.SetsTimer)
	describe(&b, "names_timer", m.NamesTimer)
	describe(&b, "unwanted", m.Unwanted)
	if len(m.Calls)+len(m.HandlerCalls) > 0 {
		fmt.Fprintf(&b, " calls=%q handler_calls=%q", m.Calls, m.HandlerCalls)
	}
	describe(&b, "partner", m.Partner)
	describe(&b, "failures", m.Failures)
	describe(&b, "fails_until_fixed", m.Persistent)
	describe(&b, "fails_with", m.Way)
	describe(&b, "takes", m.Takes)
	return b.String()
}

// describe writes a field unless it is zero.
func describe[T comparable](b *strings.Builder, name string, value T) {
	var zero T
	if value != zero {
		fmt.Fprintf(b, " %s=%v", name, value)
	}
}

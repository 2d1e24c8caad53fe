package inbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/internal/brokers/producers"
)

// [Config.Serial] changes three things (ADR 38):
//
//  1. Messages share one lane, a queue in the dispatcher, whatever their keys (this file).
//  2. The policy lets a failed delivery wait in that lane, instead of storing it (policy.Situation.KeepsPlace).
//  3. A lock keeps a stored message from running beside another process's handler (see [attempt.Config.Serial]).

// These are the lanes of a serial consumer. Stored messages have their own, so that neither a backlog nor a
// halted source holds them up. The numbers are even, so that they differ from the lanes of keys, which are
// odd.
const (
	receivedLane = 2
	storedLane   = 4
)

// withSerialDefaults sets the defaults that differ with Serial, so it must run before the other defaults are
// set. QuickAttempts is 1, so that Retry alone determines the delays between attempts.
func (c Config) withSerialDefaults() Config {
	if c.Serial {
		c.Workers = cmp.Or(c.Workers, 1)
		c.QuickAttempts = cmp.Or(c.QuickAttempts, 1)
		c.Held = cmp.Or(c.Held, HeldInMemory)
	}
	return c
}

// validateSerial refuses the settings that conflict with Serial. It needs the Config without its defaults,
// to see whether the user has set Retry.Attempts.
func (c Config) validateSerial() error {
	if !c.Serial {
		return nil
	}
	var errs []error
	refuse := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if c.Retry.Attempts == 0 {
		refuse("Serial is set without Retry.Attempts; all messages wait behind a failing one, so choose when it becomes a dead letter: " +
			"1 means at once, 10 after about a minute, and 60 after about 2 hours")
	}
	if c.Workers > 1 {
		refuse("Workers is %d; with Serial it must be 1", c.Workers)
	}
	if c.MaxBatch > 1 {
		refuse("MaxBatch is %d; with Serial it must be 1", c.MaxBatch)
	}
	if c.Ordering != BestEffort {
		refuse("Ordering is %s; with Serial it must be BestEffort, because later messages would overtake one that waits in the inbox", c.Ordering)
	}
	if c.Held == HeldInInbox {
		refuse("Held is HeldInInbox; with Serial a held message must wait in memory, or later ones would overtake it")
	}

	// A transaction may first wait for the handler of another process. Under REPEATABLE READ its snapshot would
	// be older than that wait, and would miss the other handler's writes.
	if c.TxOptions.IsoLevel == pgx.RepeatableRead {
		refuse("TxOptions.IsoLevel is %q; Serial needs %q or %q", c.TxOptions.IsoLevel, pgx.ReadCommitted, pgx.Serializable)
	}
	return errors.Join(errs...)
}

// keepsPlace reports whether the message waits in memory for all its attempts. A stored one does not:
// another process would take the later rows anyway, and its wait would stop the replays and timers. Nor does
// a message that was passed to [Inbox.Store], whose caller has asked for it to be stored.
func (m *inflight) keepsPlace() bool {
	return m.in.cfg.Serial && m.Row == nil && m.caller != policy.Store
}

// lane returns the message's lane in the dispatcher. A replay or a timer has no order to keep, so if it
// waits for a breaker, it holds up only its own key.
func (m *inflight) lane() uint64 {
	switch {
	case !m.in.cfg.Serial:
		return m.keyLane
	case m.Row == nil:
		return receivedLane
	case m.Replay != nil, m.Message.Origin.Transport == producers.Timer:
		return m.keyLane
	}
	return storedLane
}

// standstillAfter is the shortest stop of a serial consumer that operators are shown. Without it,
// the short retries of many messages would look like one long stop.
const standstillAfter = 30 * time.Second

// causesStandstill reports whether the message, by the end of the action's wait, will have stopped a serial
// consumer for standstillAfter. That needs a report of its own, because the message has no row in the inbox
// that an operator could see.
func (m *inflight) causesStandstill(a policy.Action) bool {
	return a.Kind == policy.RetryInPlace && m.keepsPlace() && a.After >= standstillAfter-time.Since(m.began)
}

// These errors say why a message of a serial consumer was stored, and so lost its place in the order.
var (
	errNearLimit    = errors.New("the message, or an earlier one of its key, is near the broker's delivery limit")
	errBehindStored = errors.New("an earlier message of its key is in the inbox")
)

// warnOfLostPlace warns that a serial consumer has stored a message, because later deliveries can
// overtake it.
func (m *inflight) warnOfLostPlace(ctx context.Context, cause error) {
	if !m.keepsPlace() || !m.in.reporter.logged.lostPlace.Due() {
		return
	}
	m.log().WarnContext(ctx, "serial consumer moved a message to the inbox table: later messages may be processed before it", slog.Any("cause", cause))
}

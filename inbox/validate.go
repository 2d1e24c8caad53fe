package inbox

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/route"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// withDefaults fills in the unset fields. Each default adapts to the user's values, so that a default
// causes no conflict.
func (c Config) withDefaults(maxConns int32) Config {
	c = c.withSerialDefaults()
	c.Schema = cmp.Or(c.Schema, schema.Default)
	c.Workers = cmp.Or(c.Workers, control.HandlerConns(maxConns))
	c.MaxBatch = cmp.Or(c.MaxBatch, 1)
	c.HandlerTimeout = cmp.Or(c.HandlerTimeout, 30*time.Second)
	c.WatchdogGrace = cmp.Or(c.WatchdogGrace, 5*time.Second)
	c.DrainTimeout = cmp.Or(c.DrainTimeout, 30*time.Second)
	c.LockTimeout = cmp.Or(c.LockTimeout, 2*time.Second)
	c.StatementTimeout = cmp.Or(c.StatementTimeout, 10*time.Second)
	if c.Retry.Attempts > 0 {
		c.QuickAttempts = cmp.Or(c.QuickAttempts, min(3, c.Retry.Attempts))
	}
	c.QuickAttempts = cmp.Or(c.QuickAttempts, 3)
	c.MaxStored = cmp.Or(c.MaxStored, 10_000_000)
	c.MaxStoredPerKey = cmp.Or(c.MaxStoredPerKey, 100_000)
	c.Lease = cmp.Or(c.Lease, min(max(time.Minute, 2*c.HandlerTimeout), 24*time.Hour))
	c.WorkAhead = cmp.Or(c.WorkAhead, max(4*c.Workers, 2*c.Workers*c.MaxBatch, 16))
	c.QuickDelay = cmp.Or(c.QuickDelay, atMost(50*time.Millisecond, c.QuickMaxDelay))
	c.QuickMaxDelay = cmp.Or(c.QuickMaxDelay, max(time.Second, c.QuickDelay))
	c.OutageMaxDelay = cmp.Or(c.OutageMaxDelay, 5*time.Second)
	c.MaxPayload = cmp.Or(c.MaxPayload, 25<<20)
	c.MaxInFlight = cmp.Or(c.MaxInFlight, 10_000)
	c.MaxInFlightBytes = cmp.Or(c.MaxInFlightBytes, 64<<20)
	c.Retention = cmp.Or(c.Retention, c.Retry.defaultRetention())
	c.ActivityRetention = cmp.Or(c.ActivityRetention, activity.DefaultRetention)
	c.Retry = c.Retry.withDefaults(c.QuickAttempts, c.Retention)
	c.Gates = slices.Clone(c.Gates)
	c.Logger = display.BoundedLogger(cmp.Or(c.Logger, slog.Default()))
	return c
}

// atMost lowers a default to limit. It ignores a limit that is unset, or too low for a valid setting.
func atMost(d, limit time.Duration) time.Duration {
	if limit < time.Millisecond {
		return d
	}
	return min(d, limit)
}

// validate returns one error for all invalid settings. For each it names the field, its value and its bound.
// The Config must have its defaults.
func (c Config) validate(maxConns int32) error {
	var errs []error
	refuse := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }

	for _, f := range []struct {
		name  string
		value int64
	}{
		{"Workers", int64(c.Workers)},
		{"QuickAttempts", int64(c.QuickAttempts)},
		{"WorkAhead", int64(c.WorkAhead)},
		{"MaxPayload", int64(c.MaxPayload)},
		{"MaxInFlight", int64(c.MaxInFlight)},
		{"MaxInFlightBytes", int64(c.MaxInFlightBytes)},
	} {
		if f.value < 1 {
			refuse("%s is %d; it must be at least 1", f.name, f.value)
		}
	}
	for _, f := range []struct {
		name  string
		value time.Duration
	}{
		{"HandlerTimeout", c.HandlerTimeout},
		{"WatchdogGrace", c.WatchdogGrace},
		{"DrainTimeout", c.DrainTimeout},
		{"LockTimeout", c.LockTimeout},
		{"StatementTimeout", c.StatementTimeout},
		{"QuickDelay", c.QuickDelay},
		{"QuickMaxDelay", c.QuickMaxDelay},
		{"OutageMaxDelay", c.OutageMaxDelay},
		{"Lease", c.Lease},
	} {
		if f.value < time.Millisecond || f.value > 24*time.Hour {
			refuse("%s is %s; it must be between 1ms and 24h", f.name, f.value)
		}
	}
	if limit := max(maxWorkers, int(maxConns)); c.Workers > limit {
		refuse("Workers is %d; it must be at most %d", c.Workers, limit)
	}
	if c.Shadow && c.Prepare != nil {
		refuse("Shadow and Prepare are both set; each duplicate would repeat its calls under a new idempotency key")
	}
	if c.MaxBatch < 1 || c.MaxBatch > maxBatch {
		refuse("MaxBatch is %d; it must be between 1 and %d", c.MaxBatch, maxBatch)
	}
	if c.QuickMaxDelay < c.QuickDelay {
		refuse("QuickMaxDelay is %s; it must not be below QuickDelay, which is %s", c.QuickMaxDelay, c.QuickDelay)
	}
	if c.TxOptions.AccessMode == pgx.ReadOnly || strings.Contains(strings.ToLower(c.TxOptions.BeginQuery), "read only") {
		refuse("TxOptions ask for a read-only transaction; Semel must write the deduplication record")
	}
	if c.TxOptions.CommitQuery != "" {
		refuse("TxOptions.CommitQuery is set; Semel ends the transaction itself")
	}
	if c.BadID < BadIDDeadLetter || c.BadID > BadIDRequire {
		refuse("BadID is %d; it must be BadIDDeadLetter, BadIDPosition or BadIDRequire", c.BadID)
	}
	if c.Held < HeldAuto || c.Held > HeldInMemory {
		refuse("Held is %d; it must be HeldAuto, HeldInInbox or HeldInMemory", c.Held)
	}
	if c.Mismatch < MismatchDeadLetter || c.Mismatch > MismatchSkip {
		refuse("Mismatch is %d; it must be MismatchDeadLetter or MismatchSkip", c.Mismatch)
	}
	if c.Retention >= 0 && c.Retention < dedup.MinRetention {
		refuse("Retention is %s; it must be at least %s, or KeepForever", c.Retention, dedup.MinRetention)
	}
	if c.Retention >= 0 && c.Retention < 2*c.HandlerTimeout {
		refuse("Retention is %s; it must be at least twice HandlerTimeout, which is %s: else a record could be old before it is committed", c.Retention, c.HandlerTimeout)
	}
	if err := c.Retry.validate(c.QuickAttempts, c.Retention); err != nil {
		errs = append(errs, err)
	}
	if c.Ordering < Strict || c.Ordering > BestEffort {
		refuse("Ordering is %d; it must be BestEffort, Strict or ViaInbox", c.Ordering)
	}
	if c.Ordering != BestEffort && c.TxOptions.IsoLevel != "" && c.TxOptions.IsoLevel != pgx.ReadCommitted {
		refuse("TxOptions.IsoLevel is %q; Ordering %s needs %q", c.TxOptions.IsoLevel, c.Ordering, pgx.ReadCommitted)
	}
	if err := dlqstore.CheckOwner(c.DeadLetterOwner); err != nil {
		refuse("DeadLetterOwner: %w", err)
	}
	if c.DeadLetterRetention > 0 && c.DeadLetterRedactAfter >= c.DeadLetterRetention {
		refuse("DeadLetterRedactAfter is %s; it must be below DeadLetterRetention, which is %s", c.DeadLetterRedactAfter, c.DeadLetterRetention)
	}
	if c.DecisionRetention < 0 {
		refuse("DecisionRetention is %s; it must not be negative", c.DecisionRetention)
	}
	if c.DeadLetterRetention < 0 || c.DeadLetterRedactAfter < 0 {
		refuse("DeadLetterRetention is %s and DeadLetterRedactAfter %s; they must not be negative", c.DeadLetterRetention, c.DeadLetterRedactAfter)
	}
	for i, b := range c.Gates {
		if b == nil {
			refuse("Gates[%d] is nil", i)
		} else if first := slices.Index(c.Gates, b); first < i {
			refuse("Gates[%d] and Gates[%d] are the same breaker, %.64q", first, i, b.Name())
		}
	}
	if c.TooOld < TooOldDeadLetter || c.TooOld > TooOldRun {
		refuse("TooOld is %d; it must be TooOldDeadLetter or TooOldRun", c.TooOld)
	}
	if c.Activity < ActivityFailures || c.Activity > ActivityOff {
		refuse("Activity is %d; it must be ActivityFailures, ActivityAll or ActivityOff", c.Activity)
	}
	if c.ActivityRetention < time.Hour {
		refuse("ActivityRetention is %s; it must be at least 1h", c.ActivityRetention)
	}
	if c.DeadLetterRoute != "" && !route.Usable(c.DeadLetterRoute) {
		refuse("DeadLetterRoute is %.64q, %d bytes; it must be UTF-8 text of at most %d bytes without NUL, not only white space",
			c.DeadLetterRoute, len(c.DeadLetterRoute), outbox.MaxName)
	}
	return errors.Join(errs...)
}

// maxWorkers is the default of MaxInFlight, so more workers would get no messages.
const maxWorkers = 10_000

// With these values the delays of a message add up to more than an hour.
const (
	defaultStoredAttempts = 57
	defaultMaxDelay       = 5 * time.Minute
)

// shortMaxDelay is the default of Retry.MaxDelay if there are few attempts, or no room for defaultMaxDelay.
const shortMaxDelay = 30 * time.Second

// withDefaults fills in the unset fields, given the Config's QuickAttempts and Retention. It chooses them to
// fit the rules of [Retry.validate]: Delay is at most MaxDelay, MaxDelay is at most MaxAge, and the sum of
// MaxAge and MaxDelay is below the retention. A negative retention means for ever.
func (r Retry) withDefaults(quick int, retention time.Duration) Retry {
	r.Delay = cmp.Or(r.Delay, atMost(time.Second, cmp.Or(r.MaxDelay, r.MaxAge)))
	r.MaxAge = cmp.Or(r.MaxAge, r.defaultMaxAge(retention))
	retainedLongEnough := retention < 0 || retention > r.MaxAge+defaultMaxDelay

	// MaxDelay gets the long default here in two cases: Attempts is unset, or the user has set at least the
	// default number of Attempts together with a Delay above shortMaxDelay.
	//
	// With that many Attempts and a shorter Delay, MaxDelay gets the short default below. Package policy then
	// raises it for each error whose rule has that many attempts. Raising it here would also lengthen the delays
	// of the errors to which Config.RetryOf gives only few attempts.
	needsLongDelays := r.Attempts == 0 || r.Attempts-defaultStoredAttempts >= quick && r.Delay > shortMaxDelay
	if needsLongDelays && r.MaxAge >= defaultMaxDelay && retainedLongEnough {
		r.MaxDelay = cmp.Or(r.MaxDelay, max(defaultMaxDelay, r.Delay))
	}

	// If MaxDelay is still unset, it gets the short default, lowered to fit MaxAge and the retention.
	short := atMost(shortMaxDelay, r.MaxAge)
	if room := retention - r.MaxAge; room <= short {
		short = atMost(short, room/2)
	}
	r.MaxDelay = cmp.Or(r.MaxDelay, max(short, r.Delay))
	r.Attempts = cmp.Or(r.Attempts, max(quick+defaultStoredAttempts, quick)) // the sum may overflow
	return r
}

// leastMaxDelay returns MaxDelay, or its default for few attempts. The other defaults leave room for it.
func (r Retry) leastMaxDelay() time.Duration {
	return cmp.Or(r.MaxDelay, max(shortMaxDelay, r.Delay))
}

// defaultMaxAge returns 24 hours, or at most half of a retention that is too short for that. The result is
// never below [Retry.leastMaxDelay].
func (r Retry) defaultMaxAge(retention time.Duration) time.Duration {
	age := 24 * time.Hour
	if retention <= age+r.leastMaxDelay() {
		age = atMost(age, retention/2)
	}
	return max(age, r.leastMaxDelay())
}

// defaultRetention returns 14 days. If the retries can last that long, it returns a day more than they last.
func (r Retry) defaultRetention() time.Duration {
	const day = 24 * time.Hour
	lastAttempt := cmp.Or(r.MaxAge, r.defaultMaxAge(KeepForever)) + r.leastMaxDelay()
	if lastAttempt < 14*day {
		return 14 * day
	}
	return lastAttempt + day
}

const maxRetryAge = 365 * 24 * time.Hour

func (r Retry) validate(quick int, retention time.Duration) error {
	var errs []error
	refuse := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if r.Attempts < quick {
		refuse("Retry.Attempts is %d; it must be at least QuickAttempts, which is %d", r.Attempts, quick)
	}
	if r.Delay < time.Millisecond || r.MaxDelay > maxRetryAge {
		refuse("Retry.Delay is %s and Retry.MaxDelay %s; they must be between 1ms and %s", r.Delay, r.MaxDelay, maxRetryAge)
	}
	if r.MaxDelay < r.Delay {
		refuse("Retry.MaxDelay is %s; it must not be below Retry.Delay, which is %s", r.MaxDelay, r.Delay)
	}
	if r.MaxAge < r.MaxDelay || r.MaxAge > maxRetryAge {
		refuse("Retry.MaxAge is %s; it must be between Retry.MaxDelay, which is %s, and %s", r.MaxAge, r.MaxDelay, maxRetryAge)
	}
	if retention >= 0 && retention <= r.MaxAge+r.MaxDelay {
		refuse("Retention is %s; it must be longer than Retry.MaxAge and Retry.MaxDelay together, which are %s", retention, r.MaxAge+r.MaxDelay)
	}
	return errors.Join(errs...)
}

// settings returns the values that semel doctor compares with the database and the
// broker.
func (c Config) settings(maxConns int32, retries policy.Config) dedupstore.Settings {
	tooOld := "dead_letter"
	if c.TooOld == TooOldRun {
		tooOld = "run"
	}
	if c.Prepare != nil || c.Serial {
		c.MaxBatch = 0 // tells the doctor that this consumer cannot use batches
	}
	ordering := c.Ordering.String()
	if c.Serial {
		ordering = control.SerialOrdering
	}
	shortest, longest := retries.Window()
	return dedupstore.Settings{
		Workers:             c.Workers,
		PoolSize:            int(maxConns),
		Retention:           c.Retention,
		HandlerTimeout:      c.HandlerTimeout,
		MaxPayload:          c.MaxPayload,
		Ordering:            ordering,
		TooOld:              tooOld,
		MaxBatch:            c.MaxBatch,
		RetryAttempts:       c.Retry.Attempts,
		RetryMaxAge:         c.Retry.MaxAge,
		DeadLetterRetention: c.DeadLetterRetention,
		RetryShortest:       shortest,
		RetryLongest:        longest,
	}
}

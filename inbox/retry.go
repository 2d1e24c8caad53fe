package inbox

import (
	"errors"
	"fmt"
	"time"
)

// Retry is a schedule of attempts. The first ones are quick, see [Config.QuickAttempts].
// Before each later one the message waits in the inbox, without blocking its source.
//
// With the defaults a failing message is retried for more than 1 hour, typically 2. Its
// pauses add up to at most 4 h 9 min.
type Retry struct {
	// Attempts is the total number of attempts, including the quick ones. Then the message
	// becomes a dead letter. Defaults to QuickAttempts plus 57, which is 60.
	Attempts int

	// Delay and MaxDelay shape the pauses in the inbox: the n-th is drawn evenly from 0 to
	// min(MaxDelay, Delay·2ⁿ). An error marked with [handler.RetryAfter] sets the pause
	// itself, also beyond MaxDelay. If Attempts is not set, such an error can only lengthen
	// the pause.
	//
	// Delay defaults to 1 s and MaxDelay to 5 min. MaxDelay defaults to 30 s if Attempts is
	// set, or if MaxAge or [Config.Retention] leaves no room for 5 min.
	Delay    time.Duration
	MaxDelay time.Duration

	// MaxAge limits the time since the first failed attempt. It is checked after each
	// failure, so an attempt scheduled beyond it still runs. Defaults to 24 h.
	MaxAge time.Duration
}

// With these values the pauses of a message add up to more than an hour.
const (
	defaultStoredAttempts = 57
	defaultMaxDelay       = 5 * time.Minute
)

func (r Retry) withDefaults(quick int, retention time.Duration) Retry {
	setDefault(&r.Delay, time.Second)
	setDefault(&r.MaxAge, 24*time.Hour)
	if r.Attempts == 0 && r.MaxAge >= defaultMaxDelay && (retention < 0 || retention > r.MaxAge+defaultMaxDelay) {
		setDefault(&r.MaxDelay, defaultMaxDelay)
	}
	setDefault(&r.MaxDelay, 30*time.Second)
	setDefault(&r.Attempts, max(quick+defaultStoredAttempts, quick)) // the sum may overflow
	return r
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

package breaker

import (
	"cmp"
	"sync"
	"time"
)

// Budget limits retries in proportion to first attempts, so that they do not
// multiply the load on a failing dependency. It is a token bucket: first
// attempts and elapsed time add tokens, and each retry takes one. It is safe
// for concurrent use.
type Budget struct {
	cfg BudgetConfig

	// mu guards the fields below.
	mu     sync.Mutex
	tokens float64

	// filled is the time of the last refill.
	filled time.Time
}

// BudgetConfig configures a [Budget]. The zero value is ready to use.
type BudgetConfig struct {
	// Ratio is the allowed ratio of retries to first attempts (for example, 0.1 allows one retry
	// for every ten first attempts). These retries are in addition to those allowed by PerSecond.
	// Defaults to 0.1. If the value is negative, first attempts do not add to the budget.
	Ratio float64

	// PerSecond is the number of extra retries allowed per second, regardless of traffic volume.
	// Defaults to 10. If it is negative, no retries are added over time.
	PerSecond float64

	// Burst is the maximum number of unused retries that can accumulate in the budget. The minimum
	// is 1. Defaults to 100.
	Burst float64
}

// NewBudget returns a budget that starts with PerSecond tokens, at most Burst.
func NewBudget(cfg BudgetConfig) *Budget {
	cfg.Ratio = cmp.Or(cfg.Ratio, 0.1)
	cfg.PerSecond = cmp.Or(cfg.PerSecond, 10)
	cfg.Burst = cmp.Or(cfg.Burst, 100)
	cfg.Ratio, cfg.PerSecond, cfg.Burst = max(cfg.Ratio, 0), max(cfg.PerSecond, 0), max(cfg.Burst, 1)
	return &Budget{cfg: cfg, tokens: min(cfg.PerSecond, cfg.Burst), filled: time.Now()}
}

// First records a first attempt, which adds Ratio tokens.
func (b *Budget) First() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.fill()
	b.tokens = min(b.tokens+b.cfg.Ratio, b.cfg.Burst)
}

// Take takes a token for a retry. If it returns false, do not retry yet.
func (b *Budget) Take() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.fill()
	if b.tokens < oneToken {
		return false
	}
	b.tokens--
	return true
}

// oneToken is slightly below 1 to tolerate floating-point rounding.
const oneToken = 1 - 1e-9

// RetryIn returns the time until a token is available without further first
// attempts, at most one minute.
func (b *Budget) RetryIn() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.fill()
	switch {
	case b.tokens >= oneToken:
		return 0
	case b.cfg.PerSecond == 0:
		return time.Second // only first attempts add tokens, and one may have come by then
	default: // the +1 rounds up to a whole nanosecond
		return min(time.Duration((1-b.tokens)/b.cfg.PerSecond*float64(time.Second))+1, time.Minute)
	}
}

// fill adds the tokens for the elapsed time. It is called with mu held.
func (b *Budget) fill() {
	now := time.Now()
	b.tokens = min(b.tokens+now.Sub(b.filled).Seconds()*b.cfg.PerSecond, b.cfg.Burst)
	b.filled = now
}

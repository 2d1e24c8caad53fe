package kafka

import "time"

// WithDefaults is for the test of the defaults.
func WithDefaults(c SourceConfig, rebalanceTimeout time.Duration) (SourceConfig, error) {
	return c.withDefaults(rebalanceTimeout)
}

// SetDoubt shortens how long a commit without an answer may still arrive. It
// must be called before Run.
func (s *Source) SetDoubt(d time.Duration) { s.doubt = d }

// SetCommitInterval sets the time between periodic commits. It must be called
// before Run.
func (s *Source) SetCommitInterval(d time.Duration) { s.commitEvery = d }

// SetWatchInterval sets the time between checks of topics and group. It must be
// called before Run.
func (s *Source) SetWatchInterval(d time.Duration) { s.watchEvery = d }

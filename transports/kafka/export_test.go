package kafka

import "time"

// WithDefaults exports withDefaults for tests.
func WithDefaults(c SourceConfig, rebalanceTimeout time.Duration) (SourceConfig, error) {
	return c.withDefaults(rebalanceTimeout)
}

// SetRecommitDelay overrides recommitDelay. It must be called before Run.
func (s *Source) SetRecommitDelay(d time.Duration) { s.recommitAfter = d }

// SetLoginPatience overrides loginPatience. It must be called before Run.
func (s *Source) SetLoginPatience(d time.Duration) { s.loginPatience = d }

// SetCommitInterval sets the time between periodic commits. It must be called
// before Run.
func (s *Source) SetCommitInterval(d time.Duration) { s.commitEvery = d }

// SetWatchInterval sets the time between checks of topics and group. It must be
// called before Run.
func (s *Source) SetWatchInterval(d time.Duration) { s.watchEvery = d }

// SetRenewInterval overrides renewInterval. It must be called before Run.
func (s *Source) SetRenewInterval(d time.Duration) { s.renewEvery = d }

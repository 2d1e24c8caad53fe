package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"
)

// Defaults of [SourceConfig].
const (
	defaultDrainTimeout  = 30 * time.Second
	defaultWindowRecords = 10_000
	defaultWindowBytes   = 64 << 20
)

// SourceConfig configures a [Source]. Group and Topics are required.
type SourceConfig struct {
	// Group is the consumer group. All processes of one consumer share it.
	// To notice lost database commits, the source also uses a group with the suffix ".semel".
	Group string

	// Topics are the topics to consume.
	Topics []string

	// DrainTimeout is how long the source waits for the deliveries of a revoked
	// partition before it releases the partition. It must be at most three
	// quarters of the rebalance timeout, or the group would remove the member.
	// Defaults to 30 seconds, or to three quarters of the rebalance timeout if that is less.
	DrainTimeout time.Duration

	// WindowRecords and WindowBytes limit the fetched, uncommitted records of
	// this source. Each partition has an equal share. Fetching of a partition
	// stops at either limit and resumes at half of both. They default to 10,000
	// records and 64 MB.
	//
	// WindowRecords also determines how many records count as redelivered after a
	// crash. Use the same value in all processes of a group.
	WindowRecords int
	WindowBytes   int64

	// AutoRecover makes the source read lost messages again as soon as it notices that the
	// inbox's database has lost commits. Their events and calls are then made again. One
	// process with this setting decides for its whole group. But if a topic has a new id, and the source
	// cannot tell whether it was recreated, an operator must still decide.
	//
	// By default the source pauses until an operator runs semel recover.
	AutoRecover bool

	// Buckets limits the source to the records that its database owns, if several databases
	// share the topics. It also adds the range to the name of Group. Nil delivers every record.
	Buckets *Buckets

	// Logger defaults to [slog.Default].
	Logger *slog.Logger
}

// validate returns the joined errors of all invalid fields.
func (c SourceConfig) validate() error {
	var errs []error
	wrong := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if c.Group == "" {
		wrong("SourceConfig.Group is empty: name the consumer group")
	}
	if len(c.Topics) == 0 {
		wrong("SourceConfig.Topics is empty: name at least one topic")
	}
	if i := slices.Index(c.Topics, ""); i >= 0 {
		wrong("SourceConfig.Topics[%d] is empty: every topic needs a name", i)
	}
	if c.DrainTimeout < 0 {
		wrong("SourceConfig.DrainTimeout is %s: it must be 0 (the default) or more", c.DrainTimeout)
	}
	if c.WindowRecords < 0 {
		wrong("SourceConfig.WindowRecords is %d: it must be 0 (the default) or more", c.WindowRecords)
	}
	if c.WindowBytes < 0 {
		wrong("SourceConfig.WindowBytes is %d: it must be 0 (the default) or more", c.WindowBytes)
	}
	if c.Buckets != nil {
		if err := c.Buckets.owned().Validate(); err != nil {
			wrong("SourceConfig.Buckets: %w", err)
		}
		if c.Buckets.Of == nil {
			wrong("SourceConfig.Buckets.Of is nil: give the function that returns the bucket of a message")
		}
	}
	return errors.Join(errs...)
}

// withDefaults returns c with defaults applied. It reserves a quarter of
// rebalanceTimeout for committing and rejoining the group after a drain.
func (c SourceConfig) withDefaults(rebalanceTimeout time.Duration) (SourceConfig, error) {
	longest := rebalanceTimeout / 4 * 3
	if c.DrainTimeout > longest {
		return c, fmt.Errorf("SourceConfig.DrainTimeout is %s: it must be at most %s, three quarters of the rebalance timeout (kgo.RebalanceTimeout)", c.DrainTimeout, longest)
	}
	c.DrainTimeout = cmp.Or(c.DrainTimeout, min(defaultDrainTimeout, longest))
	c.WindowRecords = cmp.Or(c.WindowRecords, defaultWindowRecords)
	c.WindowBytes = cmp.Or(c.WindowBytes, defaultWindowBytes)
	c.Logger = cmp.Or(c.Logger, slog.Default())
	return c, nil
}

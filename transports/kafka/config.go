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
	// Group is the Kafka consumer group, shared by all processes that run the consumer. To detect
	// that the database has lost commits, the source also uses a second group, whose name has the
	// suffix ".semel".
	Group string

	// Topics are the topics to consume.
	Topics []string

	// DrainTimeout is how long the source waits for in-flight messages from a revoked partition
	// before releasing the partition. It must be at most three quarters of the rebalance timeout,
	// because the group would otherwise remove this member. Defaults to 30 seconds or three
	// quarters of the rebalance timeout, whichever is shorter.
	DrainTimeout time.Duration

	// WindowRecords and WindowBytes are the limits on the number and total size of records that
	// this source has fetched but not yet committed. Each partition has an equal share of these
	// limits. The source stops fetching a partition when it reaches either limit, and resumes when
	// usage falls to half of both limits. They default to 10,000 records and 64 MiB.
	//
	// WindowRecords also determines how many records are marked as redelivered after a crash, so
	// use the same value in all processes of a group.
	WindowRecords int
	WindowBytes   int64

	// AutoRecover makes the source automatically reread the affected records when it detects that
	// the database has lost commits, for example in a failover. The handlers for those records then
	// write their events and make their calls again. If any process has this setting, it applies to
	// the whole group. An operator must still intervene if a topic's id has changed and the source
	// cannot tell whether the topic was recreated.
	//
	// By default, the source pauses until an operator runs "semel recover".
	AutoRecover bool

	// Buckets restricts the source to the records that belong to its own database when several
	// databases share the same topics. The range of buckets is also appended to the name of the
	// Group. By default, the source delivers every record.
	Buckets *Buckets

	// Logger receives the source's log messages. Defaults to [slog.Default].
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

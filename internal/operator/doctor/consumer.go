package doctor

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/dedupstore"
)

// Consumer holds the known configuration of a consumer.
type Consumer struct {
	Name string

	// Recorded is set if the consumer has recorded its Settings at startup. Err is
	// set if they are unreadable.
	Recorded bool
	Settings dedupstore.Settings
	Err      error

	// SamePool holds the other consumers whose workers use the same pool.
	SamePool []dedupstore.ConsumerSettings

	// Retention is how long the consumer keeps the ids of handled messages, as it has recorded or as the
	// operator has given. A negative value means forever, and zero means unknown.
	Retention time.Duration

	// Groups holds the Kafka groups that the consumer has recorded, the latest first. HasWebhooks is set if
	// the consumer has a [ProviderRetention]. Not every provider's preset stores one, so a consumer without
	// it may still receive webhooks. Only [ReadSources] sets both fields.
	Groups      []string
	HasWebhooks bool

	// Reads holds the queues and partitions that its processes have reported. It is empty if
	// they are unknown. Only [ReadSources] sets it.
	Reads []string
}

// Consumers returns all registered consumers, or the one named by only, which
// need not be registered. A nonzero retention overrides the recorded one.
func Consumers(recorded []dedupstore.ConsumerSettings, only string, retention time.Duration) []Consumer {
	var all []Consumer
	for _, n := range recorded {
		if only == "" || n.Consumer == only {
			all = append(all, Consumer{
				Name:      n.Consumer,
				Recorded:  !n.NotedAt.IsZero() || n.Settings != dedupstore.Settings{},
				Settings:  n.Settings,
				Err:       n.Err,
				SamePool:  samePool(recorded, n),
				Retention: n.Settings.Retention,
			})
		}
	}
	if only != "" && len(all) == 0 {
		all = []Consumer{{Name: only}}
	}
	if retention != 0 {
		for i := range all {
			all[i].Retention = retention
		}
	}
	return all
}

func samePool(recorded []dedupstore.ConsumerSettings, as dedupstore.ConsumerSettings) (others []dedupstore.ConsumerSettings) {
	for _, n := range recorded {
		if n.Settings.PoolID != "" && n.Settings.PoolID == as.Settings.PoolID && n.Consumer != as.Consumer {
			others = append(others, n)
		}
	}
	return others
}

// ReadSources fills in the consumer groups, queues and webhooks that the consumers have recorded.
func ReadSources(ctx context.Context, db DB, schemaName string, consumers []Consumer) error {
	var row Consumer
	sql := sqlfiles.Load(queryFiles, schemaName)
	err := pgscan.Each(ctx, db, []any{&row.Name, &row.Groups, &row.HasWebhooks, &row.Reads}, func() {
		if i := slices.IndexFunc(consumers, func(c Consumer) bool { return c.Name == row.Name }); i >= 0 {
			consumers[i].Groups, consumers[i].HasWebhooks = slices.Clone(row.Groups), row.HasWebhooks
			consumers[i].Reads = slices.Clone(row.Reads)
		}
	}, sql("sources"))
	if err != nil {
		return fmt.Errorf("read the sources of consumers: %w", err)
	}
	return nil
}

// Settings reports consumers with missing or unreadable settings, which most
// checks skip.
func Settings(consumers []Consumer) []Finding {
	var findings []Finding
	for _, c := range consumers {
		switch {
		case c.Err != nil:
			findings = append(findings, Finding{
				Check: "settings", Consumer: c.Name, Level: NotChecked, Failed: true,
				Found: c.Err.Error(),
				Why:   "its retries, pool and purge are not known",
				Do:    "restart the consumer to record its settings, or give -retention to check only the retention",
			})
		case !c.Recorded:
			findings = append(findings, Finding{
				Check: "settings", Consumer: c.Name, Level: NotChecked,
				Found: "the consumer has not recorded its settings: it has not started with this version",
				Why:   "its retries, pool and purge are not known",
				Do:    "start it with the privileges from semel migrate grants, or give -retention to check only the retention",
			})
		}
	}
	if len(consumers) == 0 {
		findings = append(findings, Finding{
			Check: "settings", Level: NotChecked,
			Found: "no consumer is registered",
			Why:   "there is nothing to compare a broker with",
			Do:    "start one, or name one with -consumer and give its -retention",
		})
	}
	return findings
}

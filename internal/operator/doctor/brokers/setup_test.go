package brokers_test

import (
	"time"

	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/tables/dedupstore"
)

const day = 24 * time.Hour

// shipping returns a consumer with recorded settings.
func shipping() doctor.Consumer {
	return doctor.Consumer{
		Name: "shipping", Recorded: true, Retention: 14 * day,
		Settings: dedupstore.Settings{
			Workers: 8, PoolSize: 10, Retention: 14 * day, TooOld: "dead_letter",
			RetryMaxAge: day, DeadLetterRetention: -1,
		},
	}
}

// withRetention is shipping with another retention.
func withRetention(retention time.Duration) []doctor.Consumer {
	c := shipping()
	c.Retention = retention
	return []doctor.Consumer{c}
}

// levels returns the level of each finding.
func levels(findings []doctor.Finding) []doctor.Level {
	all := make([]doctor.Level, 0, len(findings))
	for _, f := range findings {
		all = append(all, f.Level)
	}
	return all
}

package doctor

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

const providerCheck = "webhook retention"

// ProviderRetention is how long a consumer must keep the ids of handled webhooks, because their providers
// may resend them. A preset, the ready-made configuration for one provider, stores that time.
type ProviderRetention struct {
	Consumer string
	Needed   time.Duration
}

// ReadProviderRetentions returns the times that webhook presets have stored, ordered by consumer.
func ReadProviderRetentions(ctx context.Context, db DB, schemaName string) ([]ProviderRetention, error) {
	sql := sqlfiles.Load(queryFiles, schemaName)
	all, err := pgscan.All(ctx, db, func(row pgx.CollectableRow) (ProviderRetention, error) {
		var consumer string
		var microseconds int64
		err := row.Scan(&consumer, &microseconds)
		return ProviderRetention{Consumer: consumer, Needed: time.Duration(microseconds) * time.Microsecond}, err
	}, sql("provider_retentions"))
	if err != nil {
		return nil, fmt.Errorf("read the retention of webhook providers: %w", err)
	}
	return all, nil
}

// ProviderRetentions reports consumers that forget a webhook while its provider may still resend it.
func ProviderRetentions(ctx context.Context, db DB, schemaName string, consumers []Consumer) []Finding {
	all, err := ReadProviderRetentions(ctx, db, schemaName)
	if err != nil {
		return []Finding{QueryFailed(providerCheck, "", err)}
	}
	var findings []Finding
	for _, p := range all {
		i := slices.IndexFunc(consumers, func(c Consumer) bool { return c.Name == p.Consumer })
		if i < 0 || consumers[i].Retention == 0 {
			continue // Settings reports an unknown retention
		}
		kept := consumers[i].Retention
		f := Finding{
			Check: providerCheck, Consumer: p.Consumer, Level: OK,
			Found: fmt.Sprintf("its webhook provider requires ids to be kept for %s; the consumer keeps them for %s", Span(p.Needed), Span(kept)),
		}
		if kept > 0 && kept < p.Needed { // a negative retention means forever
			f.Level = Warning
			f.Why = "a webhook that is resent after its id was purged is processed again"
			f.Do = fmt.Sprintf("unset Config.Retention or raise it to %s, in every process", Span(p.Needed))
		}
		findings = append(findings, f)
	}
	return findings
}

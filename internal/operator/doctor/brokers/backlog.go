package brokers

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/semel-go/semel/internal/operator/doctor"
)

// Lags is the subset of [kadm.Client] that [GroupBacklogs] uses.
type Lags interface {
	Lag(ctx context.Context, groups ...string) (kadm.DescribedGroupLags, error)
}

// GroupBacklogs recommends batches to consumers whose group has members and a large lag.
// An empty group means the name of the consumer.
func GroupBacklogs(ctx context.Context, kafka Lags, group string, consumers []doctor.Consumer) []doctor.Finding {
	var findings []doctor.Finding
	for _, c := range consumers {
		if !c.CouldBatch() {
			continue
		}
		name := cmp.Or(group, c.Name)
		lags, err := kafka.Lag(ctx, name)
		if err != nil {
			findings = append(findings, doctor.BacklogUnknown(name, err, "grant DESCRIBE on the group and its topics"))
		} else if lag := lags[name]; len(lag.Members) > 0 {
			findings = append(findings, c.RecommendBatches(lag.Lag.Total(), "the topics of group "+name)...)
		}
	}
	return findings
}

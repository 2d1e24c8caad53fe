package brokers

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/semel-go/semel/internal/operator/doctor"
)

// Lags is the subset of [kadm.Client] that [GroupBacklogs] uses.
type Lags interface {
	Lag(ctx context.Context, groups ...string) (kadm.DescribedGroupLags, error)
}

// GroupBacklogs warns of the settings that slow a consumer down, if its Kafka group has members and a large
// lag. If given is not empty, it names the group of every consumer, as in [GroupTopics].
func GroupBacklogs(ctx context.Context, kafka Lags, given string, consumers []doctor.Consumer) []doctor.Finding {
	var findings []doctor.Finding
	for _, c := range consumers {
		if !c.CouldBeFaster() {
			continue
		}
		for _, g := range groupsOf(c, given) {
			lags, err := kafka.Lag(ctx, g.name)
			if err != nil {
				findings = append(findings, doctor.BacklogUnknown(g.name, err, "grant DESCRIBE on the group and its topics"))
			} else if lag := lags[g.name]; len(lag.Members) > 0 {
				findings = append(findings, c.AdviseOnBacklog(lag.Lag.Total(), "the topics of group "+g.name)...)
			}
		}
	}
	return findings
}
